// SPDX-License-Identifier: GPL-2.0-only

#include "request.h"

void dnvme_request_release(struct dnvme_request *rq)
{
	dnvme_run_release(&rq->run);
	if (rq->buffer.count)
		dnvme_buffer_free(&rq->buffer);
}

void dnvme_request_end(struct dnvme_request *rq, blk_status_t status)
{
	dnvme_request_release(rq);
	if (likely(status || !rq->rest)) {
		rq->bio->bi_status = status;
		bio_endio(rq->bio);
		return;
	}
	bio_advance_iter(rq->bio, &rq->iter, rq->iter.bi_size);
	rq->iter.bi_size = rq->rest;
	rq->run.block += rq->run.count;
	rq->run.count = DIV_ROUND_UP(rq->rest, DNVME_MEMBER_BLOCK);
	rq->skip = 0;
	rq->rest = 0;
	queue_work(rq->run.m->io_wq, &rq->work);
}

void dnvme_request_fetch(struct dnvme_request *rq)
{
	struct bvec_iter iter = rq->iter;
	unsigned int i, skip = rq->skip;

	for (i = 0; iter.bi_size; i++, skip = 0)
		dnvme_bio_fetch(rq->bio, &iter, rq->buffer.block[i].data + skip,
				min(iter.bi_size, DNVME_MEMBER_BLOCK - skip));
}

void dnvme_request_fill(struct dnvme_request *rq)
{
	struct bvec_iter iter = rq->iter;
	unsigned int i, skip = rq->skip;

	for (i = 0; iter.bi_size; i++, skip = 0)
		dnvme_bio_fill(rq->bio, &iter, rq->buffer.block[i].data + skip,
			       min(iter.bi_size, DNVME_MEMBER_BLOCK - skip));
}

void dnvme_request_load(struct dnvme_request *rq,
			void (*done)(struct dnvme_sums_waiter *waiter, blk_status_t status))
{
	rq->waiter.done = done;
	if (likely(dnvme_sums_loaded(rq->run.sums)))
		done(&rq->waiter, BLK_STS_OK);
	else
		dnvme_sums_load(rq->run.sums, &rq->waiter);
}

static void dnvme_request_stored(struct dnvme_sums_waiter *waiter, blk_status_t status)
{
	dnvme_request_end(container_of(waiter, struct dnvme_request, waiter), status);
}

/*
 * A failed write may have changed the disk, which is then in the same state as
 * after a crash. The map that removes the dirty mark of the region saves that.
 */
void dnvme_request_commit(struct dnvme_request *rq, blk_status_t status)
{
	struct dnvme_run *run = &rq->run;

	if (unlikely(status)) {
		dnvme_extent_set_unchecked(run->m, dnvme_block_extent(run->block));
		dnvme_request_end(rq, status);
		return;
	}
	rq->waiter.done = dnvme_request_stored;
	dnvme_sums_store(run->sums, run->place, run->block, rq->buffer.block, run->count,
			 &rq->waiter);
}

static void dnvme_request_write_step(struct dnvme_request *rq)
{
	if (atomic_dec_and_test(&rq->pending))
		dnvme_request_commit(rq, rq->data_status ?: rq->table_status);
}

static void dnvme_request_write_loaded(struct dnvme_sums_waiter *waiter, blk_status_t status)
{
	struct dnvme_request *rq = container_of(waiter, struct dnvme_request, waiter);

	rq->table_status = status;
	dnvme_request_write_step(rq);
}

static void dnvme_request_write_endio(struct bio *bio)
{
	struct dnvme_request *rq = bio->bi_private;

	rq->data_status = bio->bi_status;
	bio_put(bio);
	dnvme_request_write_step(rq);
}

/*
 * The disk gets a copy of the data. The submitter may change its pages during
 * the write, as md does with its bitmap and dm-bufio with its buffers.
 */
void dnvme_request_write(struct dnvme_request *rq, struct bio *bio)
{
	bool has_data = false;
	unsigned int i;

	dnvme_request_fetch(rq);
	for (i = 0; i < rq->run.count; i++) {
		struct dnvme_block *block = &rq->buffer.block[i];

		dnvme_block_renew(rq->run.m, block);
		has_data |= block->state != DNVME_MEMBER_STATE_UNWRITTEN;
		dnvme_bio_add_block(bio, block->data);
	}
	bio->bi_ioprio = rq->bio->bi_ioprio;
	bio->bi_private = rq;
	bio->bi_end_io = dnvme_request_write_endio;
	atomic_set(&rq->pending, 2);
	dnvme_request_load(rq, dnvme_request_write_loaded);
	if (likely(has_data))
		submit_bio_noacct(bio);
	else
		dnvme_request_write_endio(bio);
}
