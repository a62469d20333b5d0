/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A run: blocks of one extent that have consecutive places in one slot, or none.
 */
#ifndef DNVME_MEMBER_RUN_H
#define DNVME_MEMBER_RUN_H

#include "directory.h"
#include "regions.h"
#include "sums.h"

struct dnvme_run {
	struct dnvme_member *m;
	u64 block;			/* the first one */
	u64 place;			/* of that block, or DNVME_NOWHERE */
	unsigned int count;

	/* The resources that dnvme_run_release() returns. */
	struct dnvme_sums *sums;	/* NULL without a place */
	bool is_locked;			/* it has the range lock */
	bool is_writer;			/* it is registered with its region */
};

static inline struct dnvme_region *dnvme_run_region(const struct dnvme_run *run)
{
	return dnvme_place_region(run->m, run->place);
}

/* Whether the blocks still have this place. That cannot change under the range lock. */
static inline bool dnvme_run_is_current(const struct dnvme_run *run)
{
	unsigned int count = run->count;

	return !run->m->is_sparse ||
	       (dnvme_locate(run->m, run->block, &count) == run->place && count == run->count);
}

/* The state of block @i, and the dnvme_crc() of its data. A table must be loaded. */
static inline u8 dnvme_run_lookup(const struct dnvme_run *run, unsigned int i, u32 *crc)
{
	u8 state = run->m->has_lost_maps ? DNVME_MEMBER_STATE_LOST : DNVME_MEMBER_STATE_UNWRITTEN;

	*crc = 0;
	if (likely(run->sums))
		state = dnvme_sums_lookup(run->sums, run->place + i, crc);
	*crc ^= dnvme_salt(run->m, run->block + i);
	return state;
}

/* Whether @count blocks from @first on are known to be unwritten. */
bool dnvme_run_is_unwritten(const struct dnvme_run *run, unsigned int first, unsigned int count);

void dnvme_run_release(struct dnvme_run *run);

/* The following functions sleep. */

/* Get the dirty mark if the caller @writes, and the loaded table. The run has a place. */
blk_status_t dnvme_run_open(struct dnvme_run *run, bool writes);
void dnvme_run_lock(struct dnvme_run *run);

/*
 * Read the blocks of a locked run from @first up to but excluding @end into the
 * same entries of @block, and set their verdicts. An unreadable block becomes
 * zeroes. Returns an error only if the disk as a whole has failed.
 */
blk_status_t dnvme_run_verify(const struct dnvme_run *run, struct dnvme_block *block,
			      unsigned int first, unsigned int end);

/* Whether the checksum of block @i may be older than its data. */
bool dnvme_run_may_be_outdated(const struct dnvme_run *run, unsigned int i);

/* Like dnvme_sums_store() and dnvme_sums_reset(), for the whole run. */
blk_status_t dnvme_run_store(const struct dnvme_run *run, const struct dnvme_block *block);
blk_status_t dnvme_run_reset(const struct dnvme_run *run, u8 state);

#endif /* DNVME_MEMBER_RUN_H */
