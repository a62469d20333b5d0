// SPDX-License-Identifier: GPL-2.0-only

#include "request.h"

bool dnvme_request_is_unwritten(const struct dnvme_request *rq)
{
	unsigned int i;
	u32 crc;

	if (!rq->sums)
		return true;
	if (!dnvme_sums_loaded(rq->sums))
		return false;
	for (i = 0; i < rq->count; i++)
		if (dnvme_sums_lookup(rq->sums, rq->block + i, &crc) !=
		    DNVME_MEMBER_STATE_UNWRITTEN)
			return false;
	return true;
}

void dnvme_request_release(struct dnvme_request *rq)
{
	if (rq->is_locked)
		dnvme_sums_unlock(rq->sums, rq->block, rq->count);
	if (rq->sums)
		dnvme_sums_put(rq->sums);
	if (rq->is_writer)
		dnvme_region_end_write(dnvme_request_region(rq));
	if (rq->buffer.count)
		dnvme_buffer_free(&rq->buffer);
	rq->is_locked = false;
	rq->is_writer = false;
	rq->sums = NULL;
}

void dnvme_request_end(struct dnvme_request *rq, blk_status_t status)
{
	dnvme_request_release(rq);
	rq->bio->bi_status = status;
	bio_endio(rq->bio);
}

void dnvme_request_fetch(struct dnvme_request *rq)
{
	struct bvec_iter iter = rq->bio->bi_iter;
	unsigned int i, skip = rq->skip;

	for (i = 0; iter.bi_size; i++, skip = 0)
		dnvme_bio_fetch(rq->bio, &iter, rq->buffer.block[i].data + skip,
				min(iter.bi_size, DNVME_MEMBER_BLOCK - skip));
}

void dnvme_request_fill(struct dnvme_request *rq)
{
	struct bvec_iter iter = rq->bio->bi_iter;
	unsigned int i, skip = rq->skip;

	for (i = 0; iter.bi_size; i++, skip = 0)
		dnvme_bio_fill(rq->bio, &iter, rq->buffer.block[i].data + skip,
			       min(iter.bi_size, DNVME_MEMBER_BLOCK - skip));
}

void dnvme_request_load(struct dnvme_request *rq,
			void (*done)(struct dnvme_sums_waiter *waiter, blk_status_t status))
{
	rq->waiter.done = done;
	if (likely(dnvme_sums_loaded(rq->sums)))
		done(&rq->waiter, BLK_STS_OK);
	else
		dnvme_sums_load(rq->sums, &rq->waiter);
}

static void dnvme_request_stored(struct dnvme_sums_waiter *waiter, blk_status_t status)
{
	dnvme_request_end(container_of(waiter, struct dnvme_request, waiter), status);
}

/* A failed write may have changed the disk, which is then in the same state as after a crash. */
void dnvme_request_commit(struct dnvme_request *rq, blk_status_t status)
{
	if (unlikely(status)) {
		dnvme_extent_set_unchecked(rq->m, rq->block);
		dnvme_request_end(rq, status);
		return;
	}
	rq->waiter.done = dnvme_request_stored;
	dnvme_sums_store(rq->sums, rq->block, &rq->buffer, &rq->waiter);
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
	unsigned int i;

	dnvme_request_fetch(rq);
	for (i = 0; i < rq->count; i++) {
		struct dnvme_block *block = &rq->buffer.block[i];

		block->crc = dnvme_crc(block->data);
		block->is_new = true;
		dnvme_bio_add_block(bio, block->data);
	}
	bio->bi_ioprio = rq->bio->bi_ioprio;
	bio->bi_private = rq;
	bio->bi_end_io = dnvme_request_write_endio;
	atomic_set(&rq->pending, 2);
	dnvme_request_load(rq, dnvme_request_write_loaded);
	submit_bio_noacct(bio);
}
