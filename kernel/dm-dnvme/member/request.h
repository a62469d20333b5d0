/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * One bio of a member, and the steps that the fast and the slow path share.
 */
#ifndef DNVME_MEMBER_REQUEST_H
#define DNVME_MEMBER_REQUEST_H

#include "run.h"

/* The value of dnvme_request->window for the data of the member. */
#define DNVME_NO_WINDOW DNVME_MEMBER_WINDOWS

/* Per-bio data. A bio is within one extent, and is served one run after the other. */
struct dnvme_request {
	struct dnvme_run run;
	struct bio *bio;		/* its iterator is never advanced */
	struct bvec_iter iter;		/* the part of @bio that is in @run */
	unsigned int skip;		/* bytes of the first block that precede that part */
	unsigned int rest;		/* bytes of @bio that follow it; only in the slow path */
	unsigned int window;		/* enum dnvme_member_window, or DNVME_NO_WINDOW */
	struct dnvme_buffer buffer;	/* may be longer than @run */

	atomic_t pending;		/* the data and the table are transferred in parallel */
	blk_status_t data_status;
	blk_status_t table_status;
	struct dnvme_sums_waiter waiter;
	struct work_struct work;
	struct bio clone;		/* for a read into the pages of @bio */
};

static inline bool dnvme_request_is_aligned(const struct dnvme_request *rq)
{
	return rq->iter.bi_size == rq->run.count * DNVME_MEMBER_BLOCK;
}

/*
 * For a write with the range lock, or without a place. dm-thin zeroes each new
 * block, and a rebuild copies unused space.
 */
static inline bool dnvme_request_changes_nothing(const struct dnvme_request *rq)
{
	return dnvme_run_is_unwritten(&rq->run, 0, rq->run.count) &&
	       (!rq->run.sums || dnvme_sums_are_durable(rq->run.sums)) &&
	       dnvme_bio_is_zero(rq->bio, rq->iter);
}

/* Release the resources of the run, and the buffer. */
void dnvme_request_release(struct dnvme_request *rq);
/* The same. Then complete the bio, or queue the work again for its rest. */
void dnvme_request_end(struct dnvme_request *rq, blk_status_t status);

/* Copy between the bio and its place in the buffer. */
void dnvme_request_fetch(struct dnvme_request *rq);
void dnvme_request_fill(struct dnvme_request *rq);

/* Load the table, unless it is loaded, and call @done. */
void dnvme_request_load(struct dnvme_request *rq,
			void (*done)(struct dnvme_sums_waiter *waiter, blk_status_t status));

/*
 * The next two end the request. It must have all resources of a write.
 * dnvme_request_write() writes the whole run with the empty bio @bio.
 * dnvme_request_commit() follows a write of the new blocks that ended with @status.
 */
void dnvme_request_write(struct dnvme_request *rq, struct bio *bio);
void dnvme_request_commit(struct dnvme_request *rq, blk_status_t status);

#endif /* DNVME_MEMBER_REQUEST_H */
