/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Allocating and freeing the slots and cells of a member.
 *
 * A place is unwritten on the disk before a map names it, and a map names it
 * before a block uses it. An allocation fails only if every cell below the limit
 * holds data, because it first frees the unwritten pieces.
 *
 * Unless stated otherwise, the functions sleep, are for a sparse member, and need
 * the space lock.
 */
#ifndef DNVME_MEMBER_SPACE_H
#define DNVME_MEMBER_SPACE_H

#include "run.h"

/* Give @block a place in a member that is not sparse. This takes the space lock itself. */
blk_status_t dnvme_space_map_region(struct dnvme_member *m, u64 block);

/*
 * Always takes the lock. Returns an error if the maps on the disk still differ
 * from those in memory after an earlier failure. Nothing may be changed then.
 */
blk_status_t dnvme_space_lock(struct dnvme_member *m);
void dnvme_space_unlock(struct dnvme_member *m);

/* Whether writes may start. Needs only the range lock, and does not sleep. */
static inline bool dnvme_space_is_saved(const struct dnvme_member *m)
{
	return !READ_ONCE(m->unsaved_slot);
}

/* Give @block a place, unless it has one. Returns BLK_STS_NOSPC if the member is full. */
blk_status_t dnvme_space_allocate(struct dnvme_member *m, u64 block);

/*
 * Free the unwritten pieces of a slot. A slot with a partly written extent is
 * packed for that if @may_pack is set, and otherwise stays as it is.
 */
blk_status_t dnvme_space_collect(struct dnvme_member *m, unsigned int slot, bool may_pack);
/* The same, without packing, for each slot of a region that may have such pieces. */
blk_status_t dnvme_space_collect_region(struct dnvme_member *m, unsigned int number);

/* Move the data of a slot to places below the limit. @block has room for an extent. */
blk_status_t dnvme_space_vacate(struct dnvme_member *m, unsigned int slot,
				struct dnvme_block *block);

#endif /* DNVME_MEMBER_SPACE_H */
