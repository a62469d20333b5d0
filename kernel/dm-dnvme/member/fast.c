// SPDX-License-Identifier: GPL-2.0-only

#include "../break.h"
#include "fast.h"
#include "slow.h"

/* A larger read is verified by a worker, and not in the interrupt handler of the disk. */
#define DNVME_VERIFY_INLINE_BLOCKS 8

/*
 * A read takes no lock. A mismatch may thus be caused by a concurrent write, or
 * by a reader that changes its pages, and only the slow path can tell.
 */
static void dnvme_fast_verify(struct dnvme_request *rq)
{
	struct bvec_iter iter = rq->bio->bi_iter;
	unsigned int i;
	u32 crc;

	for (i = 0; i < rq->count; i++) {
		u8 state = dnvme_sums_lookup(rq->sums, rq->block + i, &crc);

		if (state == DNVME_MEMBER_STATE_UNWRITTEN) {
			dnvme_bio_fill(rq->bio, &iter, NULL, DNVME_MEMBER_BLOCK);
		} else if (state != DNVME_MEMBER_STATE_WRITTEN ||
			   (dnvme_bio_crc(rq->bio, &iter) != crc && !dnvme_break_checksum())) {
			dnvme_slow_queue(rq);
			return;
		}
	}
	dnvme_request_end(rq, BLK_STS_OK);
}

static void dnvme_fast_verify_work(struct work_struct *work)
{
	dnvme_fast_verify(container_of(work, struct dnvme_request, work));
}

static void dnvme_fast_read_step(struct dnvme_request *rq)
{
	blk_status_t status;

	if (!atomic_dec_and_test(&rq->pending))
		return;
	status = rq->table_status ?: rq->data_status;
	if (likely(!status && rq->count <= DNVME_VERIFY_INLINE_BLOCKS)) {
		dnvme_fast_verify(rq);
	} else if (!status) {
		INIT_WORK(&rq->work, dnvme_fast_verify_work);
		queue_work(rq->m->io_wq, &rq->work);
	} else if (status == BLK_STS_IOERR || dnvme_is_medium_error(status)) {
		dnvme_slow_queue(rq);
	} else {
		dnvme_request_end(rq, status);
	}
}

static void dnvme_fast_read_loaded(struct dnvme_sums_waiter *waiter, blk_status_t status)
{
	struct dnvme_request *rq = container_of(waiter, struct dnvme_request, waiter);

	rq->table_status = status;
	dnvme_fast_read_step(rq);
}

static void dnvme_fast_read_endio(struct bio *clone)
{
	struct dnvme_request *rq = container_of(clone, struct dnvme_request, clone);

	rq->data_status = clone->bi_status;
	bio_uninit(clone);
	dnvme_fast_read_step(rq);
}

/* This and the next two functions return false if the request must take the slow path. */
static bool dnvme_fast_get_table(struct dnvme_request *rq)
{
	if (unlikely(!READ_ONCE(dnvme_request_region(rq)->mapped)))
		return true;
	rq->sums = dnvme_sums_get(rq->m, rq->block, GFP_NOWAIT);
	return rq->sums;
}

static bool dnvme_fast_read(struct dnvme_request *rq)
{
	struct dnvme_member *m = rq->m;

	if (dnvme_request_is_unwritten(rq)) {
		zero_fill_bio(rq->bio);
		dnvme_request_end(rq, BLK_STS_OK);
		return true;
	}
	if (unlikely(bio_init_clone(m->dev->bdev, &rq->clone, rq->bio, GFP_NOWAIT)))
		return false;
	rq->clone.bi_iter.bi_sector = m->offset + dnvme_data_position(rq->block);
	rq->clone.bi_end_io = dnvme_fast_read_endio;
	atomic_set(&rq->pending, 2);
	dnvme_request_load(rq, dnvme_fast_read_loaded);
	submit_bio_noacct(&rq->clone);
	return true;
}

static bool dnvme_fast_write(struct dnvme_request *rq)
{
	struct bio *bio;

	if (dnvme_request_changes_nothing(rq)) {
		dnvme_request_end(rq, BLK_STS_OK);
		return true;
	}
	rq->is_writer = rq->sums && dnvme_region_try_begin_write(dnvme_request_region(rq));
	if (unlikely(!rq->is_writer || !dnvme_buffer_try_alloc(&rq->buffer, rq->count)))
		return false;
	rq->is_locked = dnvme_sums_trylock(rq->sums, rq->block, rq->count);
	if (unlikely(!rq->is_locked))
		return false;
	bio = dnvme_member_bio(rq->m, DNVME_MEMBER_WRITE, dnvme_data_position(rq->block), rq->count,
			       GFP_NOWAIT | __GFP_NOWARN);
	if (likely(bio))
		dnvme_request_write(rq, bio);
	return bio;
}

/* Returns false if @sector is between the data and the windows. */
static bool dnvme_fast_locate(struct dnvme_request *rq, sector_t sector)
{
	const sector_t windows = DNVME_MEMBER_WINDOWS_START >> SECTOR_SHIFT;

	rq->window = DNVME_NO_WINDOW;
	if (unlikely(sector >= windows)) {
		u64 number = (sector - windows) / DNVME_EXTENT_SECTORS;

		rq->window = number % DNVME_MEMBER_WINDOWS;
		sector = number / DNVME_MEMBER_WINDOWS * DNVME_EXTENT_SECTORS +
			 sector % DNVME_EXTENT_SECTORS;
	}
	rq->block = sector / DNVME_BLOCK_SECTORS;
	rq->skip = to_bytes(sector % DNVME_BLOCK_SECTORS);
	rq->count = DIV_ROUND_UP(rq->skip + rq->bio->bi_iter.bi_size, DNVME_MEMBER_BLOCK);
	return sector < (sector_t)rq->m->nr_extents * DNVME_EXTENT_SECTORS;
}

int dnvme_member_map(struct dm_target *ti, struct bio *bio)
{
	struct dnvme_request *rq = dm_per_bio_data(bio, sizeof(*rq));
	bool is_read = bio_op(bio) == REQ_OP_READ;

	rq->m = ti->private;
	rq->bio = bio;
	rq->sums = NULL;
	rq->is_locked = false;
	rq->is_writer = false;
	rq->buffer.count = 0;
	if (unlikely(!dnvme_fast_locate(rq, dm_target_offset(ti, bio->bi_iter.bi_sector)) ||
		     !bio_has_data(bio) || (!is_read && bio_op(bio) != REQ_OP_WRITE)))
		return DM_MAPIO_KILL;
	/* With these flags, a healthy disk could fail the bio. */
	dnvme_defer_bio(bio)->bi_opf &= ~REQ_RAHEAD;

	if (unlikely(rq->window != DNVME_NO_WINDOW || !dnvme_request_is_aligned(rq) ||
		     !dnvme_regions_loaded(rq->m) || !dnvme_fast_get_table(rq) ||
		     !(is_read ? dnvme_fast_read(rq) : dnvme_fast_write(rq))))
		dnvme_slow_queue(rq);
	return DM_MAPIO_SUBMITTED;
}
