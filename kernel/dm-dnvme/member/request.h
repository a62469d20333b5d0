/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * One bio of a member, and the steps that the fast and the slow path share.
 */
#ifndef DNVME_MEMBER_REQUEST_H
#define DNVME_MEMBER_REQUEST_H

#include "regions.h"
#include "sums.h"

/* The value of dnvme_request->window for the data of the member. */
#define DNVME_NO_WINDOW DNVME_MEMBER_WINDOWS

/* Per-bio data. A request is within one extent. */
struct dnvme_request {
	struct dnvme_member *m;
	struct bio *bio;		/* its iterator is never advanced */
	u64 block;			/* the first block that it touches */
	unsigned int count;		/* of blocks */
	unsigned int skip;		/* bytes of the first block that precede the bio */
	unsigned int window;		/* enum dnvme_member_window, or DNVME_NO_WINDOW */

	/* The resources that dnvme_request_release() returns. */
	struct dnvme_sums *sums;
	bool is_locked;			/* it has the range lock */
	bool is_writer;			/* it is registered with its region */
	struct dnvme_buffer buffer;

	atomic_t pending;		/* the data and the table are transferred in parallel */
	blk_status_t data_status;
	blk_status_t table_status;
	struct dnvme_sums_waiter waiter;
	struct work_struct work;
	struct bio clone;		/* for a read into the pages of @bio */
};

static inline bool dnvme_request_is_aligned(const struct dnvme_request *rq)
{
	return rq->bio->bi_iter.bi_size == rq->count * DNVME_MEMBER_BLOCK;
}

static inline struct dnvme_region *dnvme_request_region(const struct dnvme_request *rq)
{
	return dnvme_block_region(rq->m, rq->block);
}

/*
 * Whether all blocks are known to be unwritten. A request without a table must be
 * in a region that was not mapped. No lock is needed, because no block returns to
 * that state.
 */
bool dnvme_request_is_unwritten(const struct dnvme_request *rq);

/* For a write. dm-thin zeroes each new block, and a rebuild copies unused space. */
static inline bool dnvme_request_changes_nothing(const struct dnvme_request *rq)
{
	return dnvme_request_is_unwritten(rq) && dnvme_bio_is_zero(rq->bio);
}

void dnvme_request_release(struct dnvme_request *rq);
/* Release the resources, and complete the bio. */
void dnvme_request_end(struct dnvme_request *rq, blk_status_t status);

/* Copy between the bio and its place in the buffer. */
void dnvme_request_fetch(struct dnvme_request *rq);
void dnvme_request_fill(struct dnvme_request *rq);

/* Load the table, unless it is loaded, and call @done. */
void dnvme_request_load(struct dnvme_request *rq,
			void (*done)(struct dnvme_sums_waiter *waiter, blk_status_t status));

/*
 * The next two end the request. It must have all resources of a write, except
 * for the dirty mark if it writes no data.
 * dnvme_request_write() writes the whole buffer with the empty bio @bio.
 * dnvme_request_commit() follows a write of the new blocks that ended with @status.
 */
void dnvme_request_write(struct dnvme_request *rq, struct bio *bio);
void dnvme_request_commit(struct dnvme_request *rq, blk_status_t status);

#endif /* DNVME_MEMBER_REQUEST_H */
