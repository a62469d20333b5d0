// SPDX-License-Identifier: GPL-2.0-only

#include <linux/sched/mm.h>

#include "slow.h"
#include "space.h"
#include "substitutes.h"

/* ---- Resources ----------------------------------------------------------- */

/* End the run after @count blocks. */
static void dnvme_slow_trim(struct dnvme_request *rq, unsigned int count)
{
	unsigned int bytes = min(rq->iter.bi_size, count * DNVME_MEMBER_BLOCK - rq->skip);

	rq->run.count = min(rq->run.count, count);
	rq->rest += rq->iter.bi_size - bytes;
	rq->iter.bi_size = bytes;
}

/* Find the place of the run, which may become shorter, and lock it. */
static blk_status_t dnvme_slow_lock(struct dnvme_run *run, bool writes)
{
	for (;;) {
		blk_status_t status;

		run->place = dnvme_locate(run->m, run->block, &run->count);
		if (run->place == DNVME_NOWHERE)
			return BLK_STS_OK;
		status = dnvme_run_open(run, writes);
		if (status)
			return status;
		dnvme_run_lock(run);
		if (dnvme_run_is_current(run))
			return BLK_STS_OK;
		dnvme_run_release(run);
	}
}

/* Zeroes need no place. This ends the run with its first piece if that has only zeroes. */
static bool dnvme_slow_needs_place(struct dnvme_request *rq)
{
	unsigned int blocks = DNVME_PIECE_BLOCKS - rq->run.block % DNVME_PIECE_BLOCKS;
	struct bvec_iter first = rq->iter;

	if (rq->run.m->has_lost_maps)
		return true;
	if (rq->window != DNVME_NO_WINDOW || dnvme_bio_is_zero(rq->bio, rq->iter))
		return false;
	first.bi_size = min(first.bi_size, blocks * DNVME_MEMBER_BLOCK - rq->skip);
	if (!dnvme_bio_is_zero(rq->bio, first))
		return true;
	dnvme_slow_trim(rq, blocks);
	return false;
}

/*
 * Get all resources. A write gets no place if it would change nothing. A new place
 * is locked under the space lock, because it could otherwise be freed as unwritten.
 */
static blk_status_t dnvme_slow_acquire(struct dnvme_request *rq, bool writes)
{
	struct dnvme_run *run = &rq->run;
	struct dnvme_member *m = run->m;
	blk_status_t status;
	bool needs_place;

	dnvme_buffer_alloc(&rq->buffer, run->count);
	status = dnvme_slow_lock(run, writes);
	dnvme_slow_trim(rq, run->count);
	if (status || !writes)
		return status;
	needs_place = run->sums || dnvme_slow_needs_place(rq);
	if (dnvme_space_is_saved(m) && (run->sums || !needs_place))
		return BLK_STS_OK;
	if (!m->is_sparse)
		return dnvme_space_map_region(m, run->block) ?: dnvme_slow_lock(run, true);

	dnvme_run_release(run);
	status = dnvme_space_lock(m);
	if (!status && needs_place)
		status = dnvme_space_allocate(m, run->block) ?: dnvme_slow_lock(run, true);
	dnvme_space_unlock(m);
	dnvme_slow_trim(rq, run->count);
	return status;
}

static blk_status_t dnvme_slow_verify(struct dnvme_request *rq, unsigned int first,
				      unsigned int end)
{
	return dnvme_run_verify(&rq->run, rq->buffer.block, first, end);
}

/* Use substitutes for the damaged blocks of the run, or fail with BLK_STS_MEDIUM. */
static blk_status_t dnvme_slow_substitute(struct dnvme_request *rq)
{
	struct dnvme_run *run = &rq->run;
	unsigned int i, damaged = 0;

	for (i = 0; i < run->count; i++)
		damaged += dnvme_block_is_damaged(&rq->buffer.block[i]);
	if (!damaged || dnvme_substitutes_take(run->m, run->block, rq->buffer.block, run->count))
		return BLK_STS_OK;
	atomic64_add(damaged, &run->m->failed_reads);
	return BLK_STS_MEDIUM;
}

/* ---- The data ------------------------------------------------------------ */

static blk_status_t dnvme_slow_read(struct dnvme_request *rq)
{
	blk_status_t status = dnvme_slow_acquire(rq, false) ?:
			      dnvme_slow_verify(rq, 0, rq->run.count);

	if (!status && rq->window != DNVME_WINDOW_RAW)
		status = dnvme_slow_substitute(rq);
	if (!status)
		dnvme_request_fill(rq);
	return status;
}

/* A block that is written only in part is read first. */
static void dnvme_slow_write(struct dnvme_request *rq)
{
	blk_status_t status = dnvme_slow_acquire(rq, true);
	bool has_tail = (rq->skip + rq->iter.bi_size) % DNVME_MEMBER_BLOCK;
	struct dnvme_run *run = &rq->run;

	if (!status && rq->skip)
		status = dnvme_slow_verify(rq, 0, 1);
	if (!status && has_tail && (run->count > 1 || !rq->skip))
		status = dnvme_slow_verify(rq, run->count - 1, run->count);
	status = status ?: dnvme_slow_substitute(rq);
	if (status || !run->sums || dnvme_request_changes_nothing(rq))
		dnvme_request_end(rq, status);
	else
		dnvme_request_write(rq, dnvme_member_bio(run->m, DNVME_MEMBER_WRITE,
							 dnvme_data_position(run->place),
							 run->count, GFP_NOIO));
}

/* ---- The windows --------------------------------------------------------- */

static void dnvme_slow_reply(struct dnvme_request *rq, const void *reply, unsigned int bytes)
{
	struct bvec_iter iter = rq->iter;

	dnvme_bio_fill(rq->bio, &iter, reply, min(bytes, iter.bi_size));
	dnvme_bio_fill(rq->bio, &iter, NULL, iter.bi_size);
}

static void dnvme_slow_summary(struct dnvme_request *rq)
{
	struct dnvme_member *m = rq->run.m;
	unsigned int next = dnvme_next_unchecked(m, dnvme_block_extent(rq->run.block));
	struct dnvme_member_summary summary = {
		.magic = cpu_to_le32(DNVME_MEMBER_REPLY_MAGIC),
		.unchecked = cpu_to_le32(READ_ONCE(m->nr_unchecked)),
		.next_unchecked = cpu_to_le32(next < m->nr_extents ? next : DNVME_MEMBER_NO_EXTENT),
		.limit = cpu_to_le32(m->limit),
	};

	dnvme_slow_reply(rq, &summary, sizeof(summary));
}

static void dnvme_slow_allocation(struct dnvme_request *rq)
{
	unsigned int i, first = dnvme_block_extent(rq->run.block);
	struct dnvme_member_allocation *reply;
	struct dnvme_member *m = rq->run.m;

	dnvme_buffer_alloc(&rq->buffer, 1);
	reply = memset(rq->buffer.block[0].data, 0, sizeof(*reply));
	reply->magic = cpu_to_le32(DNVME_MEMBER_REPLY_MAGIC);
	for (i = 0; i < ARRAY_SIZE(reply->pieces) && first + i < m->nr_extents; i++)
		reply->pieces[i] =
			cpu_to_le16(m->has_lost_maps ? U16_MAX : dnvme_extent_pieces(m, first + i));
	dnvme_slow_reply(rq, reply, sizeof(*reply));
}

/* The state of a bad block is saved, so that it is still bad after a crash. */
static blk_status_t dnvme_slow_inspect_run(struct dnvme_run *run, struct dnvme_block *block,
					   bool *is_suspect)
{
	blk_status_t status = dnvme_slow_lock(run, false) ?:
			      dnvme_run_verify(run, block, 0, run->count);
	bool is_bad = false;
	unsigned int i;

	for (i = 0; i < run->count && !status; i++) {
		*is_suspect |= dnvme_block_is_damaged(&block[i]) &&
			       dnvme_run_may_be_outdated(run, i);
		is_bad |= block[i].verdict == DNVME_BLOCK_BAD;
	}
	if (is_bad)
		status = dnvme_run_store(run, block);
	dnvme_run_release(run);
	return status;
}

static void dnvme_slow_set_checked(struct dnvme_member *m, u64 first, unsigned int failed_writes)
{
	unsigned int i, count;

	dnvme_extent_set_checked(m, dnvme_block_extent(first), failed_writes);
	for (i = 0; i < DNVME_MEMBER_EXTENT_BLOCKS; i += count) {
		u64 place;

		count = DNVME_MEMBER_EXTENT_BLOCKS - i;
		place = dnvme_locate(m, first + i, &count);
		if (place != DNVME_NOWHERE)
			dnvme_region_save_later(m, dnvme_place_region(m, place));
	}
}

/* The extent counts as checked if no damaged block may have an outdated checksum. */
static blk_status_t dnvme_slow_inspect(struct dnvme_request *rq)
{
	u64 first = round_down(rq->run.block, DNVME_MEMBER_EXTENT_BLOCKS);
	struct dnvme_run *run = &rq->run;
	struct dnvme_member *m = run->m;
	unsigned int i, failed_writes = READ_ONCE(m->failed_writes);
	struct dnvme_member_report *report;
	blk_status_t status = BLK_STS_OK;
	bool is_suspect = false;

	dnvme_buffer_alloc(&rq->buffer, DNVME_MEMBER_EXTENT_BLOCKS);
	for (i = 0; i < DNVME_MEMBER_EXTENT_BLOCKS && !status; i += run->count) {
		run->block = first + i;
		run->count = DNVME_MEMBER_EXTENT_BLOCKS - i;
		status = dnvme_slow_inspect_run(run, &rq->buffer.block[i], &is_suspect);
	}
	if (status)
		return status;
	if (!is_suspect && dnvme_extent_is_unchecked(m, dnvme_block_extent(first)))
		dnvme_slow_set_checked(m, first, failed_writes);

	report = rq->buffer.block[0].data;
	report->magic = cpu_to_le32(DNVME_MEMBER_REPLY_MAGIC);
	for (i = 0; i < DNVME_MEMBER_EXTENT_BLOCKS; i++) {
		const struct dnvme_block *block = &rq->buffer.block[i];

		report->crc[i] = cpu_to_le32(block->verdict == DNVME_BLOCK_UNWRITTEN ? m->zero_crc :
										       block->crc);
		report->verdict[i] = block->verdict;
	}
	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++) {
		unsigned int count = 1;
		u64 place = dnvme_locate(m, first + i * DNVME_PIECE_BLOCKS, &count);
		u32 cell = place == DNVME_NOWHERE ? 0 : div_u64(place, DNVME_PIECE_BLOCKS) + 1;

		report->cell[i] = cpu_to_le32(cell);
	}
	dnvme_slow_reply(rq, report, sizeof(*report));
	return BLK_STS_OK;
}

/* Write each sequence of new blocks. */
static blk_status_t dnvme_slow_write_new(struct dnvme_request *rq)
{
	const struct dnvme_block *block = rq->buffer.block;
	struct dnvme_run *run = &rq->run;
	unsigned int first, end;

	for (first = 0; first < run->count; first = end + 1) {
		blk_status_t status;

		for (end = first; end < run->count && block[end].is_new; end++)
			;
		if (end == first)
			continue;
		status = dnvme_blocks_io(run->m, DNVME_MEMBER_WRITE,
					 dnvme_data_position(run->place + first), &block[first],
					 end - first);
		if (status)
			return status;
		atomic64_add(end - first, &run->m->repaired);
	}
	return BLK_STS_OK;
}

/*
 * A block that verifies is never changed, so a repair cannot overwrite a write
 * that arrived after the repair's data was read from another copy.
 */
static void dnvme_slow_repair(struct dnvme_request *rq)
{
	bool stores = rq->window != DNVME_WINDOW_SUBSTITUTE;
	struct dnvme_run *run = &rq->run;
	blk_status_t status;
	unsigned int i;

	status = dnvme_slow_acquire(rq, stores) ?: dnvme_slow_verify(rq, 0, run->count);
	if (!status)
		dnvme_request_fetch(rq);
	for (i = 0; i < run->count && !status; i++) {
		struct dnvme_block *block = &rq->buffer.block[i];

		if (!dnvme_block_is_damaged(block))
			continue;
		if (!stores)
			dnvme_substitute_add(run->m, run->block + i, block->data);
		else if (rq->window == DNVME_WINDOW_REPLACE || block->verdict != DNVME_BLOCK_BAD ||
			 dnvme_crc(block->data) == block->crc)
			dnvme_block_renew(run->m, block);
	}
	if (status || !stores || !run->sums)
		dnvme_request_end(rq, status);
	else
		dnvme_request_commit(rq, dnvme_slow_write_new(rq));
}

/* Programs that probe devices read the last window, so reads of any window succeed. */
static blk_status_t dnvme_slow_read_window(struct dnvme_request *rq)
{
	switch (rq->window) {
	case DNVME_NO_WINDOW:
	case DNVME_WINDOW_RAW:
		return dnvme_slow_read(rq);
	case DNVME_WINDOW_INSPECT:
		return dnvme_slow_inspect(rq);
	case DNVME_WINDOW_SUMMARY:
		dnvme_slow_summary(rq);
		break;
	case DNVME_WINDOW_ALLOCATION:
		dnvme_slow_allocation(rq);
		break;
	default:
		dnvme_slow_reply(rq, NULL, 0);
	}
	return BLK_STS_OK;
}

static bool dnvme_slow_is_repair(const struct dnvme_request *rq)
{
	return dnvme_request_is_aligned(rq) &&
	       (rq->window == DNVME_WINDOW_REPAIR || rq->window == DNVME_WINDOW_REPLACE ||
		rq->window == DNVME_WINDOW_SUBSTITUTE);
}

static void dnvme_slow_work(struct work_struct *work)
{
	struct dnvme_request *rq = container_of(work, struct dnvme_request, work);
	unsigned int noio = memalloc_noio_save();
	blk_status_t status = dnvme_regions_wait(rq->run.m);

	if (status)
		dnvme_request_end(rq, status);
	else if (bio_op(rq->bio) == REQ_OP_READ)
		dnvme_request_end(rq, dnvme_slow_read_window(rq));
	else if (rq->window == DNVME_NO_WINDOW)
		dnvme_slow_write(rq);
	else if (dnvme_slow_is_repair(rq))
		dnvme_slow_repair(rq);
	else
		dnvme_request_end(rq, BLK_STS_IOERR);
	memalloc_noio_restore(noio);
}

void dnvme_slow_queue(struct dnvme_request *rq)
{
	dnvme_request_release(rq);
	INIT_WORK(&rq->work, dnvme_slow_work);
	queue_work(rq->run.m->io_wq, &rq->work);
}
