// SPDX-License-Identifier: GPL-2.0-only

#include <linux/sched/mm.h>

#include "../break.h"
#include "slow.h"
#include "substitutes.h"

/* ---- Verification -------------------------------------------------------- */

static void dnvme_slow_loaded(struct dnvme_sums_waiter *waiter, blk_status_t status)
{
	struct dnvme_request *rq = container_of(waiter, struct dnvme_request, waiter);
	struct dnvme_member *m = rq->m;

	rq->table_status = status;
	atomic_set_release(&rq->pending, 0);	/* pairs with dnvme_slow_acquire() */
	dnvme_member_wake(m);
}

/*
 * Take the resources in this order: the buffer, the dirty mark, the table and
 * the range lock. A read of a region that is not mapped gets no table.
 */
static blk_status_t dnvme_slow_acquire(struct dnvme_request *rq, bool writes)
{
	struct dnvme_region *region = dnvme_request_region(rq);

	dnvme_buffer_alloc(&rq->buffer, rq->count);
	if (writes) {
		blk_status_t status = dnvme_region_begin_write(rq->m, region);

		if (status)
			return status;
		rq->is_writer = true;
	}
	if (!READ_ONCE(region->mapped))
		return BLK_STS_OK;
	while (!(rq->sums = dnvme_sums_get(rq->m, rq->block, GFP_NOIO)))
		memalloc_retry_wait(GFP_NOIO);
	atomic_set(&rq->pending, 1);
	dnvme_request_load(rq, dnvme_slow_loaded);
	wait_event_idle(rq->m->wait, !atomic_read_acquire(&rq->pending));
	if (rq->table_status)
		return rq->table_status;
	dnvme_sums_lock(rq->sums, rq->block, rq->count);
	rq->is_locked = true;
	return BLK_STS_OK;
}

static bool dnvme_slow_is_block_error(struct dnvme_request *rq, blk_status_t status,
				      const struct dnvme_block *scratch)
{
	return dnvme_is_block_error(rq->m, status, dnvme_data_position(rq->block), scratch->data);
}

/* Whether the checksum of a block may be older than its data. */
static bool dnvme_slow_may_be_outdated(const struct dnvme_request *rq, unsigned int i)
{
	u32 crc;

	return dnvme_extent_is_unchecked(rq->m, rq->block) &&
	       dnvme_sums_lookup(rq->sums, rq->block + i, &crc) == DNVME_MEMBER_STATE_WRITTEN;
}

/* An unreadable block becomes zeroes. */
static void dnvme_slow_judge(struct dnvme_request *rq, unsigned int i, bool was_read)
{
	struct dnvme_block *block = &rq->buffer.block[i];

	if (!was_read || block->verdict == DNVME_BLOCK_UNWRITTEN)
		memset(block->data, 0, DNVME_MEMBER_BLOCK);
	if (block->verdict != DNVME_BLOCK_GOOD ||
	    (was_read && (dnvme_crc(block->data) == block->crc || dnvme_break_checksum())))
		return;
	if (!dnvme_slow_may_be_outdated(rq, i))
		block->verdict = DNVME_BLOCK_BAD;
	else
		block->verdict = was_read ? DNVME_BLOCK_SUSPECT : DNVME_BLOCK_LOST;
}

/* Set the verdict that the table suggests. Returns true if the block must be read. */
static bool dnvme_slow_lookup(struct dnvme_request *rq, unsigned int i)
{
	struct dnvme_block *block = &rq->buffer.block[i];
	u8 state = DNVME_MEMBER_STATE_UNWRITTEN;

	if (rq->sums)
		state = dnvme_sums_lookup(rq->sums, rq->block + i, &block->crc);
	if (state == DNVME_MEMBER_STATE_UNWRITTEN)
		block->verdict = DNVME_BLOCK_UNWRITTEN;
	else if (state == DNVME_MEMBER_STATE_LOST)
		block->verdict = DNVME_BLOCK_LOST;
	else
		block->verdict = DNVME_BLOCK_GOOD;
	return state != DNVME_MEMBER_STATE_UNWRITTEN;
}

/*
 * Read the blocks of the buffer from @first up to but excluding @end, and set
 * their verdicts. Returns an error only if the disk as a whole has failed.
 */
static blk_status_t dnvme_slow_verify(struct dnvme_request *rq, unsigned int first,
				      unsigned int end)
{
	struct dnvme_block *block = rq->buffer.block;
	blk_status_t all = BLK_STS_OK;
	bool must_read = false;
	unsigned int i;

	for (i = first; i < end; i++)
		must_read |= dnvme_slow_lookup(rq, i);
	if (must_read)
		all = dnvme_blocks_io(rq->m, REQ_OP_READ, dnvme_data_position(rq->block + first),
				      &block[first], end - first);
	if (all && !dnvme_slow_is_block_error(rq, all, &block[first]))
		return all;
	for (i = first; i < end; i++) {
		blk_status_t status = BLK_STS_OK;

		if (all && block[i].verdict != DNVME_BLOCK_UNWRITTEN)
			status = dnvme_blocks_io(rq->m, REQ_OP_READ,
						 dnvme_data_position(rq->block + i), &block[i], 1);
		if (status && !dnvme_slow_is_block_error(rq, status, &block[i]))
			return status;
		dnvme_slow_judge(rq, i, !status);
	}
	return BLK_STS_OK;
}

/* Use substitutes for the damaged blocks of the buffer, or fail with BLK_STS_MEDIUM. */
static blk_status_t dnvme_slow_substitute(struct dnvme_request *rq)
{
	unsigned int i, damaged = 0;

	for (i = 0; i < rq->count; i++)
		damaged += dnvme_block_is_damaged(&rq->buffer.block[i]);
	if (!damaged || dnvme_substitutes_take(rq->m, rq->block, rq->buffer.block, rq->count))
		return BLK_STS_OK;
	atomic64_add(damaged, &rq->m->failed_reads);
	return BLK_STS_MEDIUM;
}

/* ---- The data ------------------------------------------------------------ */

static blk_status_t dnvme_slow_read(struct dnvme_request *rq)
{
	blk_status_t status = dnvme_slow_acquire(rq, false) ?: dnvme_slow_verify(rq, 0, rq->count);

	if (!status && rq->window != DNVME_WINDOW_RAW)
		status = dnvme_slow_substitute(rq);
	if (!status)
		dnvme_request_fill(rq);
	return status;
}

/* A block that is written only in part is read first. */
static void dnvme_slow_write(struct dnvme_request *rq)
{
	bool has_tail = (rq->skip + rq->bio->bi_iter.bi_size) % DNVME_MEMBER_BLOCK;
	blk_status_t status = dnvme_slow_acquire(rq, true);

	if (!status && rq->skip)
		status = dnvme_slow_verify(rq, 0, 1);
	if (!status && has_tail && (rq->count > 1 || !rq->skip))
		status = dnvme_slow_verify(rq, rq->count - 1, rq->count);
	status = status ?: dnvme_slow_substitute(rq);
	if (status || dnvme_request_changes_nothing(rq))
		dnvme_request_end(rq, status);
	else
		dnvme_request_write(rq, dnvme_member_bio(rq->m, DNVME_MEMBER_WRITE,
							 dnvme_data_position(rq->block), rq->count,
							 GFP_NOIO));
}

/* ---- The windows --------------------------------------------------------- */

static void dnvme_slow_reply(struct dnvme_request *rq, const void *reply, unsigned int bytes)
{
	struct bvec_iter iter = rq->bio->bi_iter;

	dnvme_bio_fill(rq->bio, &iter, reply, min(bytes, iter.bi_size));
	dnvme_bio_fill(rq->bio, &iter, NULL, iter.bi_size);
}

static void dnvme_slow_summary(struct dnvme_request *rq)
{
	struct dnvme_member_summary summary = { .magic = cpu_to_le32(DNVME_MEMBER_REPLY_MAGIC) };
	unsigned int next, first = dnvme_block_extent(rq->block);

	summary.unchecked = cpu_to_le32(dnvme_regions_unchecked(rq->m, first, &next));
	summary.next_unchecked = cpu_to_le32(next);
	dnvme_slow_reply(rq, &summary, sizeof(summary));
}

/*
 * The extent counts as checked if no damaged block may have an outdated checksum.
 * The state of a bad block is saved, so that it is still bad after a crash.
 */
static void dnvme_slow_inspect(struct dnvme_request *rq)
{
	struct dnvme_member_report *report;
	bool is_suspect = false, is_bad = false;
	blk_status_t status;
	unsigned int i;
	u32 zeroes;

	rq->block = round_down(rq->block, DNVME_MEMBER_EXTENT_BLOCKS);
	rq->count = DNVME_MEMBER_EXTENT_BLOCKS;
	status = dnvme_slow_acquire(rq, false) ?: dnvme_slow_verify(rq, 0, rq->count);
	if (status) {
		dnvme_request_end(rq, status);
		return;
	}

	report = memset(rq->buffer.block[0].data, 0, DNVME_MEMBER_BLOCK);
	zeroes = dnvme_crc(report);
	report->magic = cpu_to_le32(DNVME_MEMBER_REPLY_MAGIC);
	for (i = 0; i < rq->count; i++) {
		const struct dnvme_block *block = &rq->buffer.block[i];

		report->crc[i] = cpu_to_le32(block->verdict == DNVME_BLOCK_UNWRITTEN ? zeroes :
										       block->crc);
		report->verdict[i] = block->verdict;
		is_suspect |= dnvme_block_is_damaged(block) && dnvme_slow_may_be_outdated(rq, i);
		is_bad |= block->verdict == DNVME_BLOCK_BAD;
	}
	if (rq->sums && !is_suspect && dnvme_extent_is_unchecked(rq->m, rq->block))
		dnvme_extent_set_checked(rq->m, rq->block);
	dnvme_slow_reply(rq, report, sizeof(*report));
	if (is_bad)
		dnvme_request_commit(rq, BLK_STS_OK);
	else
		dnvme_request_end(rq, BLK_STS_OK);
}

/* Write each run of new blocks. */
static blk_status_t dnvme_slow_write_new(struct dnvme_request *rq)
{
	const struct dnvme_block *block = rq->buffer.block;
	unsigned int first, end;

	for (first = 0; first < rq->count; first = end + 1) {
		blk_status_t status;

		for (end = first; end < rq->count && block[end].is_new; end++)
			;
		if (end == first)
			continue;
		status = dnvme_blocks_io(rq->m, DNVME_MEMBER_WRITE,
					 dnvme_data_position(rq->block + first), &block[first],
					 end - first);
		if (status)
			return status;
		atomic64_add(end - first, &rq->m->repaired);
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
	blk_status_t status = dnvme_slow_acquire(rq, stores) ?: dnvme_slow_verify(rq, 0, rq->count);
	unsigned int i;

	if (!status)
		dnvme_request_fetch(rq);
	for (i = 0; i < rq->count && !status; i++) {
		struct dnvme_block *block = &rq->buffer.block[i];
		u32 crc;

		if (!dnvme_block_is_damaged(block))
			continue;
		if (!stores)
			dnvme_substitute_add(rq->m, rq->block + i, block->data);
		crc = dnvme_crc(block->data);
		block->is_new = rq->window == DNVME_WINDOW_REPLACE || crc == block->crc ||
				block->verdict != DNVME_BLOCK_BAD;
		if (block->is_new)
			block->crc = crc;
	}
	if (status || !stores)
		dnvme_request_end(rq, status);
	else
		dnvme_request_commit(rq, dnvme_slow_write_new(rq));
}

/* Programs that probe devices read the last window, so reads of any window succeed. */
static blk_status_t dnvme_slow_read_window(struct dnvme_request *rq)
{
	if (rq->window == DNVME_NO_WINDOW || rq->window == DNVME_WINDOW_RAW)
		return dnvme_slow_read(rq);
	if (rq->window == DNVME_WINDOW_SUMMARY)
		dnvme_slow_summary(rq);
	else
		dnvme_slow_reply(rq, NULL, 0);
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
	blk_status_t status = dnvme_regions_wait(rq->m);

	if (status)
		dnvme_request_end(rq, status);
	else if (bio_op(rq->bio) == REQ_OP_READ && rq->window == DNVME_WINDOW_INSPECT)
		dnvme_slow_inspect(rq);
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
	queue_work(rq->m->io_wq, &rq->work);
}
