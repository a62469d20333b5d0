// SPDX-License-Identifier: GPL-2.0-only

#include <linux/sched/mm.h>

#include "../break.h"
#include "run.h"

bool dnvme_run_is_unwritten(const struct dnvme_run *run, unsigned int first, unsigned int count)
{
	u32 crc;

	if (run->sums && !dnvme_sums_loaded(run->sums))
		return false;
	while (count--)
		if (dnvme_run_lookup(run, first++, &crc) != DNVME_MEMBER_STATE_UNWRITTEN)
			return false;
	return true;
}

void dnvme_run_release(struct dnvme_run *run)
{
	if (run->is_locked)
		dnvme_sums_unlock(run->sums, run->place, run->count);
	if (run->sums)
		dnvme_sums_put(run->sums);
	if (run->is_writer)
		dnvme_region_end_write(dnvme_run_region(run));
	run->is_locked = false;
	run->is_writer = false;
	run->sums = NULL;
}

/* ---- Waiting for a table ------------------------------------------------- */

struct dnvme_sleeper {
	struct dnvme_sums_waiter waiter;
	struct completion done;
	blk_status_t status;
};

static void dnvme_sleeper_wake(struct dnvme_sums_waiter *waiter, blk_status_t status)
{
	struct dnvme_sleeper *sleeper = container_of(waiter, struct dnvme_sleeper, waiter);

	sleeper->status = status;
	complete(&sleeper->done);
}

static struct dnvme_sums_waiter *dnvme_sleeper_init(struct dnvme_sleeper *sleeper)
{
	init_completion(&sleeper->done);
	sleeper->waiter.done = dnvme_sleeper_wake;
	return &sleeper->waiter;
}

static blk_status_t dnvme_sleeper_wait(struct dnvme_sleeper *sleeper)
{
	wait_for_completion_state(&sleeper->done, TASK_IDLE);
	return sleeper->status;
}

blk_status_t dnvme_run_open(struct dnvme_run *run, bool writes)
{
	struct dnvme_sleeper sleeper;

	if (writes) {
		blk_status_t status = dnvme_region_begin_write(run->m, dnvme_run_region(run));

		if (status)
			return status;
		run->is_writer = true;
	}
	while (!(run->sums = dnvme_sums_get(run->m, run->place, GFP_NOIO)))
		memalloc_retry_wait(GFP_NOIO);
	dnvme_sums_load(run->sums, dnvme_sleeper_init(&sleeper));
	return dnvme_sleeper_wait(&sleeper);
}

void dnvme_run_lock(struct dnvme_run *run)
{
	dnvme_sums_lock(run->sums, run->place, run->count);
	run->is_locked = true;
}

blk_status_t dnvme_run_store(const struct dnvme_run *run, const struct dnvme_block *block)
{
	struct dnvme_sleeper sleeper;

	dnvme_sums_store(run->sums, run->place, run->block, block, run->count,
			 dnvme_sleeper_init(&sleeper));
	return dnvme_sleeper_wait(&sleeper);
}

blk_status_t dnvme_run_reset(const struct dnvme_run *run, u8 state)
{
	struct dnvme_sleeper sleeper;

	dnvme_sums_reset(run->sums, run->place, run->count, state, dnvme_sleeper_init(&sleeper));
	return dnvme_sleeper_wait(&sleeper);
}

/* ---- Verification -------------------------------------------------------- */

bool dnvme_run_may_be_outdated(const struct dnvme_run *run, unsigned int i)
{
	u32 crc;

	return dnvme_extent_is_unchecked(run->m, dnvme_block_extent(run->block)) &&
	       dnvme_run_lookup(run, i, &crc) == DNVME_MEMBER_STATE_WRITTEN;
}

static void dnvme_run_judge(const struct dnvme_run *run, struct dnvme_block *block, unsigned int i,
			    bool was_read)
{
	if (!was_read || block->verdict == DNVME_BLOCK_UNWRITTEN)
		memset(block->data, 0, DNVME_MEMBER_BLOCK);
	if (block->verdict != DNVME_BLOCK_GOOD ||
	    (was_read && (dnvme_crc(block->data) == block->crc || dnvme_break_checksum())))
		return;
	if (!dnvme_run_may_be_outdated(run, i))
		block->verdict = DNVME_BLOCK_BAD;
	else
		block->verdict = was_read ? DNVME_BLOCK_SUSPECT : DNVME_BLOCK_LOST;
}

/* Set the verdict that the table suggests. Returns true if the block must be read. */
static bool dnvme_run_presume(const struct dnvme_run *run, struct dnvme_block *block,
			      unsigned int i)
{
	u8 state = dnvme_run_lookup(run, i, &block->crc);

	if (state == DNVME_MEMBER_STATE_UNWRITTEN)
		block->verdict = DNVME_BLOCK_UNWRITTEN;
	else if (state == DNVME_MEMBER_STATE_LOST)
		block->verdict = DNVME_BLOCK_LOST;
	else
		block->verdict = DNVME_BLOCK_GOOD;
	return state != DNVME_MEMBER_STATE_UNWRITTEN && run->sums;
}

static bool dnvme_run_is_block_error(const struct dnvme_run *run, blk_status_t status,
				     const struct dnvme_block *scratch)
{
	return dnvme_is_block_error(run->m, status, dnvme_data_position(run->place), scratch->data);
}

blk_status_t dnvme_run_verify(const struct dnvme_run *run, struct dnvme_block *block,
			      unsigned int first, unsigned int end)
{
	blk_status_t all = BLK_STS_OK;
	bool must_read = false;
	unsigned int i;

	for (i = first; i < end; i++)
		must_read |= dnvme_run_presume(run, &block[i], i);
	if (must_read)
		all = dnvme_blocks_io(run->m, REQ_OP_READ, dnvme_data_position(run->place + first),
				      &block[first], end - first);
	if (all && !dnvme_run_is_block_error(run, all, &block[first]))
		return all;
	for (i = first; i < end; i++) {
		blk_status_t status = BLK_STS_OK;

		if (all && block[i].verdict != DNVME_BLOCK_UNWRITTEN)
			status = dnvme_blocks_io(run->m, REQ_OP_READ,
						 dnvme_data_position(run->place + i), &block[i], 1);
		if (status && !dnvme_run_is_block_error(run, status, &block[i]))
			return status;
		dnvme_run_judge(run, &block[i], i, must_read && !status);
	}
	return BLK_STS_OK;
}
