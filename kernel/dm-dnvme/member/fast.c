// SPDX-License-Identifier: GPL-2.0-only

#include "../break.h"
#include "fast.h"
#include "slow.h"
#include "space.h"

/* A larger read is verified by a worker, and not in the interrupt handler of the disk. */
#define DNVME_VERIFY_INLINE_BLOCKS 8

/* The place may have got other blocks during the read. */
static void dnvme_fast_end_read(struct dnvme_request *rq)
{
	/* A place is reused only after the smp_store_release() that takes it from its block. */
	smp_rmb();
	if (likely(dnvme_run_is_current(&rq->run) || dnvme_break_exclusion()))
		dnvme_request_end(rq, BLK_STS_OK);
	else
		dnvme_slow_queue(rq);
}

/*
 * A read takes no lock. A mismatch may thus be caused by a concurrent write, or
 * by a reader that changes its pages, and only the slow path can tell.
 */
static void dnvme_fast_verify(struct dnvme_request *rq)
{
	struct bvec_iter iter = rq->iter;
	unsigned int i;
	u32 crc;

	for (i = 0; i < rq->run.count; i++) {
		u8 state = dnvme_run_lookup(&rq->run, i, &crc);

		if (state == DNVME_MEMBER_STATE_UNWRITTEN) {
			dnvme_bio_fill(rq->bio, &iter, NULL, DNVME_MEMBER_BLOCK);
		} else if (state != DNVME_MEMBER_STATE_WRITTEN ||
			   (dnvme_bio_crc(rq->bio, &iter) != crc && !dnvme_break_checksum())) {
			dnvme_slow_queue(rq);
			return;
		}
	}
	dnvme_fast_end_read(rq);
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
	if (likely(!status && rq->run.count <= DNVME_VERIFY_INLINE_BLOCKS)) {
		dnvme_fast_verify(rq);
	} else if (!status) {
		INIT_WORK(&rq->work, dnvme_fast_verify_work);
		queue_work(rq->run.m->io_wq, &rq->work);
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

/*
 * This and the next two functions return false if the request must take the slow
 * path. dm core submits the part of the bio beyond its first run again.
 */
static bool dnvme_fast_get_table(struct dnvme_request *rq)
{
	struct dnvme_run *run = &rq->run;

	run->place = dnvme_locate(run->m, run->block, &run->count);
	if (unlikely(!dnvme_request_is_aligned(rq))) {
		dm_accept_partial_bio(rq->bio, run->count * DNVME_BLOCK_SECTORS);
		rq->iter = rq->bio->bi_iter;
	}
	if (unlikely(run->place == DNVME_NOWHERE))
		return !run->m->has_lost_maps;
	run->sums = dnvme_sums_get(run->m, run->place, GFP_NOWAIT);
	return run->sums;
}

static bool dnvme_fast_read(struct dnvme_request *rq)
{
	struct dnvme_member *m = rq->run.m;

	if (dnvme_run_is_unwritten(&rq->run, 0, rq->run.count)) {
		zero_fill_bio(rq->bio);
		dnvme_fast_end_read(rq);
		return true;
	}
	if (unlikely(bio_init_clone(m->dev->bdev, &rq->clone, rq->bio, GFP_NOWAIT)))
		return false;
	rq->clone.bi_iter.bi_sector = m->offset + dnvme_data_position(rq->run.place);
	rq->clone.bi_end_io = dnvme_fast_read_endio;
	atomic_set(&rq->pending, 2);
	dnvme_request_load(rq, dnvme_fast_read_loaded);
	submit_bio_noacct(&rq->clone);
	return true;
}

static bool dnvme_fast_write(struct dnvme_request *rq)
{
	struct dnvme_run *run = &rq->run;
	struct bio *bio;

	run->is_locked = run->sums && dnvme_sums_trylock(run->sums, run->place, run->count);
	if (unlikely((run->sums && !run->is_locked) || !dnvme_run_is_current(run) ||
		     !dnvme_space_is_saved(run->m)))
		return false;
	if (dnvme_request_changes_nothing(rq)) {
		dnvme_request_end(rq, BLK_STS_OK);
		return true;
	}
	run->is_writer = run->sums && dnvme_region_try_begin_write(dnvme_run_region(run));
	if (unlikely(!run->is_writer || !dnvme_buffer_try_alloc(&rq->buffer, run->count)))
		return false;
	bio = dnvme_member_bio(run->m, DNVME_MEMBER_WRITE, dnvme_data_position(run->place),
			       run->count, GFP_NOWAIT | __GFP_NOWARN);
	if (likely(bio))
		dnvme_request_write(rq, bio);
	return bio;
}

/* Returns false if @sector is between the data and the windows. */
static bool dnvme_fast_decode(struct dnvme_request *rq, sector_t sector)
{
	const sector_t windows = DNVME_MEMBER_WINDOWS_START >> SECTOR_SHIFT;

	rq->window = DNVME_NO_WINDOW;
	if (unlikely(sector >= windows)) {
		u64 number = (sector - windows) / DNVME_EXTENT_SECTORS;

		rq->window = number % DNVME_MEMBER_WINDOWS;
		sector = number / DNVME_MEMBER_WINDOWS * DNVME_EXTENT_SECTORS +
			 sector % DNVME_EXTENT_SECTORS;
	}
	rq->run.block = sector / DNVME_BLOCK_SECTORS;
	rq->skip = to_bytes(sector % DNVME_BLOCK_SECTORS);
	rq->run.count = DIV_ROUND_UP(rq->skip + rq->iter.bi_size, DNVME_MEMBER_BLOCK);
	return sector < (sector_t)rq->run.m->nr_extents * DNVME_EXTENT_SECTORS;
}

int dnvme_member_map(struct dm_target *ti, struct bio *bio)
{
	struct dnvme_request *rq = dm_per_bio_data(bio, sizeof(*rq));
	bool is_read = bio_op(bio) == REQ_OP_READ;

	rq->run = (struct dnvme_run){ .m = ti->private };
	rq->bio = bio;
	rq->iter = bio->bi_iter;
	rq->rest = 0;
	rq->buffer.count = 0;
	if (unlikely(!dnvme_fast_decode(rq, dm_target_offset(ti, bio->bi_iter.bi_sector)) ||
		     !bio_has_data(bio) || (!is_read && bio_op(bio) != REQ_OP_WRITE)))
		return DM_MAPIO_KILL;
	/* With these flags, a healthy disk could fail the bio. */
	dnvme_defer_bio(bio)->bi_opf &= ~REQ_RAHEAD;

	if (unlikely(rq->window != DNVME_NO_WINDOW || !dnvme_request_is_aligned(rq) ||
		     !dnvme_regions_loaded(rq->run.m) || !dnvme_fast_get_table(rq) ||
		     !(is_read ? dnvme_fast_read(rq) : dnvme_fast_write(rq))))
		dnvme_slow_queue(rq);
	return DM_MAPIO_SUBMITTED;
}
