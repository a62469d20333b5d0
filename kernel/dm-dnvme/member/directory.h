/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The mapping of a member in memory: from blocks to places and back, and the
 * extents that are unchecked.
 *
 * Lookups take no lock. Changes need the space lock, or a member that is not
 * loaded yet, and may sleep. A block leaves its place only under the range lock
 * of that place.
 */
#ifndef DNVME_MEMBER_DIRECTORY_H
#define DNVME_MEMBER_DIRECTORY_H

#include "member.h"

/* The place of a block that has none. */
#define DNVME_NOWHERE U64_MAX

/* Returns 0 or -ENOMEM. dnvme_directory_exit() is safe after a failure. */
int dnvme_directory_init(struct dnvme_member *m);
void dnvme_directory_exit(struct dnvme_member *m);
/* Make all slots free. */
void dnvme_directory_reset(struct dnvme_member *m);

/*
 * The place of @block, or DNVME_NOWHERE. Reduces *@count, which stays within the
 * extent, to the blocks that follow @block in the same slot, or have no place either.
 */
u64 dnvme_locate(struct dnvme_member *m, u64 block, unsigned int *count);

/* 0, the slot of the extent plus 1, or DNVME_MEMBER_PACKED if it is stored in pieces. */
u32 dnvme_extent_entry(struct dnvme_member *m, unsigned int extent);
/* A bit for each piece of the extent that has a place. */
u16 dnvme_extent_pieces(struct dnvme_member *m, unsigned int extent);
void dnvme_extent_set(struct dnvme_member *m, unsigned int extent, u32 entry);
/* Give a piece the cell @entry - 1, or none with 0. */
void dnvme_piece_set(struct dnvme_member *m, u32 piece, u32 entry);
/* Store the pieces of @mask, which are in the slot of the extent, and drop the others. */
void dnvme_extent_split(struct dnvme_member *m, unsigned int extent, u16 mask);

/* The owner of a slot or a cell, as the maps on the disk have it. */
static inline u32 dnvme_slot_owner(const struct dnvme_member *m, unsigned int slot)
{
	return READ_ONCE(dnvme_slot_region(m, slot)->owner[slot % DNVME_MEMBER_REGION_EXTENTS]);
}

u32 dnvme_cell_owner(struct dnvme_member *m, u32 cell);
void dnvme_slot_set_owner(struct dnvme_member *m, unsigned int slot, u32 owner);
void dnvme_cell_set_owner(struct dnvme_member *m, u32 cell, u32 owner);
/* A bit for each cell of a packed slot that has an owner. */
u16 dnvme_slot_cells(struct dnvme_member *m, unsigned int slot);

/* An extent is unchecked if its checksums may be outdated. These never sleep. */
bool dnvme_extent_is_unchecked(struct dnvme_member *m, unsigned int extent);
/* Whether the slot holds data of such an extent. */
bool dnvme_slot_is_unchecked(struct dnvme_member *m, unsigned int slot);
/* The extent must have a place. */
void dnvme_extent_set_unchecked(struct dnvme_member *m, unsigned int extent);
/* Does nothing if m->failed_writes is no longer @failed_writes. */
void dnvme_extent_set_checked(struct dnvme_member *m, unsigned int extent,
			      unsigned int failed_writes);
/* The first unchecked extent from @first on, or DNVME_MEMBER_NO_EXTENT. */
unsigned int dnvme_next_unchecked(struct dnvme_member *m, unsigned int first);

#endif /* DNVME_MEMBER_DIRECTORY_H */
