// SPDX-License-Identifier: GPL-2.0-only
/*
 * m->extents has the result of dnvme_extent_entry(). m->pieces has the cell plus 1
 * for the pieces of the extents that are stored in pieces, and is 0 for all others.
 * m->cells has the owners of the cells. All three are arrays whose leaves are
 * allocated on demand, and are not freed while the member is loaded.
 */

#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "directory.h"

#define DNVME_LEAF_ENTRIES 960

struct dnvme_leaf {
	u32 entry[DNVME_LEAF_ENTRIES];
	DECLARE_BITMAP(unchecked, DNVME_LEAF_ENTRIES);	/* only in m->extents */
};

static_assert(sizeof(struct dnvme_leaf) <= DNVME_MEMBER_BLOCK);

/* ---- Arrays -------------------------------------------------------------- */

static struct dnvme_leaf *dnvme_leaf(struct xarray *array, u32 index)
{
	return xa_load(array, index / DNVME_LEAF_ENTRIES);
}

static u32 dnvme_array_get(struct xarray *array, u32 index)
{
	struct dnvme_leaf *leaf = dnvme_leaf(array, index);

	/* Pairs with dnvme_array_set(). */
	return leaf ? smp_load_acquire(&leaf->entry[index % DNVME_LEAF_ENTRIES]) : 0;
}

static void dnvme_array_set(struct xarray *array, u32 index, u32 value)
{
	const gfp_t gfp = GFP_NOIO | __GFP_NOWARN;
	struct dnvme_leaf *leaf;

	while (!(leaf = dnvme_leaf(array, index))) {
		if (!value)
			return;
		leaf = kzalloc(sizeof(*leaf), gfp);
		if (leaf && !xa_err(xa_store(array, index / DNVME_LEAF_ENTRIES, leaf, gfp)))
			break;
		kfree(leaf);
		memalloc_retry_wait(gfp);
	}
	/* The pieces of an extent become visible before its entry. See dnvme_array_get(). */
	smp_store_release(&leaf->entry[index % DNVME_LEAF_ENTRIES], value);
}

static void dnvme_array_free(struct xarray *array)
{
	struct dnvme_leaf *leaf;
	unsigned long index;

	xa_for_each(array, index, leaf)
		kfree(leaf);
	xa_destroy(array);
}

/* A bit for each entry of an extent or a slot that is not 0. */
static u16 dnvme_array_mask(struct xarray *array, unsigned int extent)
{
	unsigned int i;
	u16 mask = 0;

	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++)
		if (dnvme_array_get(array, extent * DNVME_MEMBER_EXTENT_PIECES + i))
			mask |= BIT(i);
	return mask;
}

/* ---- From blocks to places ----------------------------------------------- */

static noinline u64 dnvme_locate_piece(struct dnvme_member *m, u64 block, unsigned int *count)
{
	unsigned int i, skip = block % DNVME_PIECE_BLOCKS;
	u32 piece = block / DNVME_PIECE_BLOCKS;
	u32 entry = dnvme_array_get(&m->pieces, piece);

	for (i = 1; i * DNVME_PIECE_BLOCKS < skip + *count; i++) {
		bool ends_slot = entry && !((entry - 1 + i) % DNVME_MEMBER_EXTENT_PIECES);

		if (ends_slot || dnvme_array_get(&m->pieces, piece + i) != (entry ? entry + i : 0))
			*count = i * DNVME_PIECE_BLOCKS - skip;
	}
	return entry ? (u64)(entry - 1) * DNVME_PIECE_BLOCKS + skip : DNVME_NOWHERE;
}

u64 dnvme_locate(struct dnvme_member *m, u64 block, unsigned int *count)
{
	u32 entry = dnvme_extent_entry(m, dnvme_block_extent(block));

	if (unlikely(entry == DNVME_MEMBER_PACKED))
		return dnvme_locate_piece(m, block, count);
	return entry ? dnvme_extent_block(entry - 1) + block % DNVME_MEMBER_EXTENT_BLOCKS :
		       DNVME_NOWHERE;
}

u32 dnvme_extent_entry(struct dnvme_member *m, unsigned int extent)
{
	return dnvme_array_get(&m->extents, extent);
}

u16 dnvme_extent_pieces(struct dnvme_member *m, unsigned int extent)
{
	u32 entry = dnvme_extent_entry(m, extent);

	if (entry == DNVME_MEMBER_PACKED)
		return dnvme_array_mask(&m->pieces, extent);
	return entry ? U16_MAX : 0;
}

void dnvme_extent_set(struct dnvme_member *m, unsigned int extent, u32 entry)
{
	dnvme_array_set(&m->extents, extent, entry);
}

void dnvme_piece_set(struct dnvme_member *m, u32 piece, u32 entry)
{
	unsigned int extent = piece / DNVME_MEMBER_EXTENT_PIECES;

	dnvme_array_set(&m->pieces, piece, entry);
	dnvme_extent_set(m, extent,
			 entry || dnvme_array_mask(&m->pieces, extent) ? DNVME_MEMBER_PACKED : 0);
}

void dnvme_extent_split(struct dnvme_member *m, unsigned int extent, u16 mask)
{
	u32 first = (dnvme_extent_entry(m, extent) - 1) * DNVME_MEMBER_EXTENT_PIECES;
	unsigned int i;

	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++)
		if (mask & BIT(i))
			dnvme_array_set(&m->pieces, extent * DNVME_MEMBER_EXTENT_PIECES + i,
					first + i + 1);
	dnvme_extent_set(m, extent, DNVME_MEMBER_PACKED);
}

/* ---- From places to blocks ----------------------------------------------- */

u32 dnvme_cell_owner(struct dnvme_member *m, u32 cell)
{
	return dnvme_array_get(&m->cells, cell);
}

u16 dnvme_slot_cells(struct dnvme_member *m, unsigned int slot)
{
	return dnvme_array_mask(&m->cells, slot);
}

static void dnvme_slot_classify(struct dnvme_member *m, unsigned int slot)
{
	u32 owner = dnvme_slot_owner(m, slot);

	if (slot >= m->limit)
		return;
	__assign_bit(slot, m->free_slots, !owner);
	__assign_bit(slot, m->open_slots,
		     owner == DNVME_MEMBER_PACKED && dnvme_slot_cells(m, slot) != U16_MAX);
}

void dnvme_slot_set_owner(struct dnvme_member *m, unsigned int slot, u32 owner)
{
	struct dnvme_region *region = dnvme_slot_region(m, slot);

	if (slot < m->nr_slots)
		WRITE_ONCE(m->used_slots, m->used_slots + !!owner - !!dnvme_slot_owner(m, slot));
	spin_lock_irq(&region->lock);
	WRITE_ONCE(region->owner[slot % DNVME_MEMBER_REGION_EXTENTS], owner);
	region->full &= ~dnvme_slot_bit(slot);
	region->blank &= ~dnvme_slot_bit(slot);
	region->is_examined &= !owner;
	spin_unlock_irq(&region->lock);
	dnvme_slot_classify(m, slot);
}

void dnvme_cell_set_owner(struct dnvme_member *m, u32 cell, u32 owner)
{
	dnvme_array_set(&m->cells, cell, owner);
	dnvme_slot_classify(m, cell / DNVME_MEMBER_EXTENT_PIECES);
}

/* ---- Unchecked extents --------------------------------------------------- */

bool dnvme_extent_is_unchecked(struct dnvme_member *m, unsigned int extent)
{
	struct dnvme_leaf *leaf = dnvme_leaf(&m->extents, extent);

	return leaf && test_bit(extent % DNVME_LEAF_ENTRIES, leaf->unchecked);
}

bool dnvme_slot_is_unchecked(struct dnvme_member *m, unsigned int slot)
{
	u32 owner = dnvme_slot_owner(m, slot);
	unsigned int i;

	if (!owner || !READ_ONCE(m->nr_unchecked))
		return false;
	if (owner != DNVME_MEMBER_PACKED)
		return dnvme_extent_is_unchecked(m, owner - 1);
	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++) {
		owner = dnvme_cell_owner(m, slot * DNVME_MEMBER_EXTENT_PIECES + i);
		if (owner && dnvme_extent_is_unchecked(m, (owner - 1) / DNVME_MEMBER_EXTENT_PIECES))
			return true;
	}
	return false;
}

static void dnvme_extent_mark(struct dnvme_member *m, unsigned int extent, bool is_unchecked)
{
	lockdep_assert_held(&m->lock);
	if (dnvme_extent_is_unchecked(m, extent) == is_unchecked)
		return;
	change_bit(extent % DNVME_LEAF_ENTRIES, dnvme_leaf(&m->extents, extent)->unchecked);
	WRITE_ONCE(m->nr_unchecked, m->nr_unchecked + (is_unchecked ? 1 : -1));
}

void dnvme_extent_set_unchecked(struct dnvme_member *m, unsigned int extent)
{
	unsigned long flags;

	spin_lock_irqsave(&m->lock, flags);
	WRITE_ONCE(m->failed_writes, m->failed_writes + 1);
	dnvme_extent_mark(m, extent, true);
	spin_unlock_irqrestore(&m->lock, flags);
}

void dnvme_extent_set_checked(struct dnvme_member *m, unsigned int extent,
			      unsigned int failed_writes)
{
	spin_lock_irq(&m->lock);
	if (m->failed_writes == failed_writes)
		dnvme_extent_mark(m, extent, false);
	spin_unlock_irq(&m->lock);
}

unsigned int dnvme_next_unchecked(struct dnvme_member *m, unsigned int first)
{
	struct dnvme_leaf *leaf;
	unsigned long index;

	if (!READ_ONCE(m->nr_unchecked))
		return DNVME_MEMBER_NO_EXTENT;
	xa_for_each_start(&m->extents, index, leaf, first / DNVME_LEAF_ENTRIES) {
		unsigned int start = index * DNVME_LEAF_ENTRIES;
		unsigned int bit = find_next_bit(leaf->unchecked, DNVME_LEAF_ENTRIES,
						 first > start ? first - start : 0);

		if (bit < DNVME_LEAF_ENTRIES)
			return start + bit;
	}
	return DNVME_MEMBER_NO_EXTENT;
}

/* ---- Life cycle ---------------------------------------------------------- */

static void dnvme_directory_free(struct dnvme_member *m)
{
	dnvme_array_free(&m->extents);
	dnvme_array_free(&m->pieces);
	dnvme_array_free(&m->cells);
}

void dnvme_directory_reset(struct dnvme_member *m)
{
	unsigned int i;

	dnvme_directory_free(m);
	for (i = 0; i < m->nr_regions; i++)
		memset(m->region[i].owner, 0, sizeof(m->region[i].owner));
	bitmap_fill(m->free_slots, m->limit);
	bitmap_zero(m->open_slots, m->limit);
	WRITE_ONCE(m->used_slots, 0);
	WRITE_ONCE(m->nr_unchecked, 0);
}

int dnvme_directory_init(struct dnvme_member *m)
{
	m->free_slots = kvcalloc(BITS_TO_LONGS(m->limit), sizeof(long), GFP_KERNEL);
	m->open_slots = kvcalloc(BITS_TO_LONGS(m->limit), sizeof(long), GFP_KERNEL);
	return m->free_slots && m->open_slots ? 0 : -ENOMEM;
}

void dnvme_directory_exit(struct dnvme_member *m)
{
	dnvme_directory_free(m);
	kvfree(m->open_slots);
	kvfree(m->free_slots);
}
