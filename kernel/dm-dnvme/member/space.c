// SPDX-License-Identifier: GPL-2.0-only

#include "../break.h"
#include "maps.h"
#include "space.h"

/* An allocation also takes the following extents, up to this fraction of the free slots. */
#define DNVME_AHEAD_DIVISOR 4

/* ---- Saving -------------------------------------------------------------- */

/* The disk may have either version of a map after an error. */
static blk_status_t dnvme_space_saved(struct dnvme_member *m, unsigned int slot,
				      blk_status_t status)
{
	WRITE_ONCE(m->unsaved_slot, status ? slot + 1 : 0);
	return status;
}

static blk_status_t dnvme_space_save_slots(struct dnvme_member *m, unsigned int slot)
{
	return dnvme_space_saved(m, slot, dnvme_region_save(m, dnvme_slot_region(m, slot)));
}

static blk_status_t dnvme_space_save_cells(struct dnvme_member *m, unsigned int slot)
{
	return dnvme_space_saved(m, slot, dnvme_cell_map_save(m, slot));
}

/* The task sleeps as an idle one, because the holder may wait for a disk that hangs. */
blk_status_t dnvme_space_lock(struct dnvme_member *m)
{
	wait_on_bit_lock(&m->space_lock, 0, TASK_IDLE);
	if (!m->unsaved_slot)
		return BLK_STS_OK;
	return dnvme_cell_map_save(m, m->unsaved_slot - 1) ?:
	       dnvme_space_save_slots(m, m->unsaved_slot - 1);
}

void dnvme_space_unlock(struct dnvme_member *m)
{
	clear_and_wake_up_bit(0, &m->space_lock);
}

static void dnvme_slot_flag(struct dnvme_member *m, unsigned int slot, u64 *mask, bool value)
{
	struct dnvme_region *region = dnvme_slot_region(m, slot);

	spin_lock_irq(&region->lock);
	*mask = value ? *mask | dnvme_slot_bit(slot) : *mask & ~dnvme_slot_bit(slot);
	spin_unlock_irq(&region->lock);
}

static u32 dnvme_slot_cell(unsigned int slot, unsigned int i)
{
	return slot * DNVME_MEMBER_EXTENT_PIECES + i;
}

/* ---- Freeing ------------------------------------------------------------- */

/* Make the slot a packed one. Its cells in @mask get the pieces from @first on. */
static blk_status_t dnvme_space_pack(struct dnvme_member *m, unsigned int slot, u32 first, u16 mask)
{
	blk_status_t status;
	unsigned int i;

	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++)
		dnvme_cell_set_owner(m, dnvme_slot_cell(slot, i),
				     mask & BIT(i) ? first + i + 1 : 0);
	status = dnvme_space_save_cells(m, slot);
	if (status)
		return status;
	if (mask)
		dnvme_extent_split(m, first / DNVME_MEMBER_EXTENT_PIECES, mask);
	dnvme_slot_set_owner(m, slot, DNVME_MEMBER_PACKED);
	return dnvme_space_save_slots(m, slot);
}

/* Free the cells in @mask, and the slot if no other is left. */
static blk_status_t dnvme_space_free_cells(struct dnvme_member *m, unsigned int slot, u16 mask)
{
	unsigned int i;

	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++)
		if (mask & BIT(i))
			dnvme_cell_set_owner(m, dnvme_slot_cell(slot, i), 0);
	if (dnvme_slot_cells(m, slot))
		return mask ? dnvme_space_save_cells(m, slot) : BLK_STS_OK;
	dnvme_slot_set_owner(m, slot, 0);
	return dnvme_space_save_slots(m, slot);
}

/* A bit for each cell of the locked slot that is not unwritten. */
static u16 dnvme_space_written_cells(const struct dnvme_run *slot)
{
	unsigned int i;
	u16 mask = 0;

	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++)
		if (!dnvme_run_is_unwritten(slot, i * DNVME_PIECE_BLOCKS, DNVME_PIECE_BLOCKS))
			mask |= BIT(i);
	return mask;
}

/*
 * Sets *@must_save instead of saving the map for an extent that was freed. A slot
 * is marked as full under its range lock, without which no block becomes unwritten.
 */
static blk_status_t dnvme_space_collect_locked(struct dnvme_run *run, bool may_pack,
					       bool *must_save)
{
	unsigned int i, slot = dnvme_block_extent(run->place);
	struct dnvme_region *region = dnvme_run_region(run);
	u16 written = dnvme_space_written_cells(run);
	struct dnvme_member *m = run->m;
	u32 owner = dnvme_slot_owner(m, slot);
	blk_status_t status = BLK_STS_OK;

	if (!dnvme_sums_are_durable(run->sums))
		return BLK_STS_IOERR;
	if (owner == DNVME_MEMBER_PACKED) {
		u16 unused = dnvme_slot_cells(m, slot) & ~written;

		for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES; i++) {
			owner = dnvme_cell_owner(m, dnvme_slot_cell(slot, i));
			if (unused & BIT(i))
				dnvme_piece_set(m, owner - 1, 0);
		}
		status = dnvme_space_free_cells(m, slot, unused);
	} else if (!written) {
		dnvme_extent_set(m, owner - 1, 0);
		dnvme_slot_set_owner(m, slot, 0);
		dnvme_slot_flag(m, slot, &region->blank, true);
		*must_save = true;
	} else if (written != U16_MAX) {
		if (!may_pack)
			return BLK_STS_OK;
		status = dnvme_space_pack(m, slot, (owner - 1) * DNVME_MEMBER_EXTENT_PIECES,
					  written);
	}
	if (!status && dnvme_slot_owner(m, slot)) {
		dnvme_slot_flag(m, slot, &region->full, true);
		dnvme_region_save_later(m, region);
	}
	return status;
}

static bool dnvme_slot_may_have_room(struct dnvme_member *m, unsigned int slot)
{
	return dnvme_slot_owner(m, slot) &&
	       !(READ_ONCE(dnvme_slot_region(m, slot)->full) & dnvme_slot_bit(slot));
}

/* The slots are within one region. An unwritten block without a place would be a lost one. */
static blk_status_t dnvme_space_collect_range(struct dnvme_member *m, unsigned int first,
					      unsigned int end, bool may_pack)
{
	blk_status_t status = BLK_STS_OK;
	bool must_save = false;
	unsigned int slot;

	for (slot = first; slot < end && !status && !m->has_lost_maps; slot++) {
		struct dnvme_run run = {
			.m = m,
			.place = dnvme_extent_block(slot),
			.count = DNVME_MEMBER_EXTENT_BLOCKS,
		};

		if (!dnvme_slot_may_have_room(m, slot))
			continue;
		status = dnvme_run_open(&run, false);
		if (!status) {
			dnvme_run_lock(&run);
			status = dnvme_space_collect_locked(&run, may_pack, &must_save);
		}
		dnvme_run_release(&run);
	}
	/* A later attempt to save the maps of any slot includes its whole region. */
	if (must_save && dnvme_space_is_saved(m))
		return dnvme_space_save_slots(m, first) ?: status;
	return status;
}

blk_status_t dnvme_space_collect(struct dnvme_member *m, unsigned int slot, bool may_pack)
{
	return dnvme_space_collect_range(m, slot, slot + 1, may_pack);
}

blk_status_t dnvme_space_collect_region(struct dnvme_member *m, unsigned int number)
{
	unsigned int first = number * DNVME_MEMBER_REGION_EXTENTS;

	return dnvme_space_collect_range(m, first, first + DNVME_MEMBER_REGION_EXTENTS, false);
}

/* ---- Finding room -------------------------------------------------------- */

static bool dnvme_space_has_room(const struct dnvme_member *m)
{
	return !bitmap_empty(m->free_slots, m->limit) || !bitmap_empty(m->open_slots, m->limit);
}

/* Free a slot or a cell if there is none. Whole slots are preferred within each region. */
static blk_status_t dnvme_space_make_room(struct dnvme_member *m)
{
	unsigned int i, slot, regions = DIV_ROUND_UP(m->limit, DNVME_MEMBER_REGION_EXTENTS);
	blk_status_t status = BLK_STS_OK;

	if (dnvme_space_has_room(m))
		return BLK_STS_OK;
	for (i = 0; i < regions; i++, m->next_region = (m->next_region + 1) % regions) {
		unsigned int first = m->next_region * DNVME_MEMBER_REGION_EXTENTS;
		unsigned int end = min(first + DNVME_MEMBER_REGION_EXTENTS, m->limit);
		unsigned int used = m->used_slots;

		status = dnvme_space_collect_range(m, first, end, false);
		if (status || m->used_slots != used ||
		    find_next_bit(m->open_slots, end, first) < end)
			return status;
		for (slot = first; slot < end; slot++) {
			status = dnvme_space_collect(m, slot, true);
			if (status || !dnvme_slot_owner(m, slot) || test_bit(slot, m->open_slots))
				return status;
		}
		cond_resched();
	}
	return BLK_STS_NOSPC;
}

static blk_status_t dnvme_space_find_cell(struct dnvme_member *m, u32 *cell)
{
	blk_status_t status = dnvme_space_make_room(m);
	unsigned int slot = find_first_bit(m->open_slots, m->limit);

	if (!status && slot >= m->limit) {
		slot = find_first_bit(m->free_slots, m->limit);
		status = dnvme_space_pack(m, slot, 0, 0);
	}
	if (!status)
		*cell = dnvme_slot_cell(slot, ffz(dnvme_slot_cells(m, slot)));
	return status;
}

/* Remove the old states from free places. They need no lock, because no block has them. */
static blk_status_t dnvme_space_clear(struct dnvme_member *m, u64 place, unsigned int count)
{
	struct dnvme_run run = { .m = m, .place = place, .count = count };
	struct dnvme_region *region = dnvme_run_region(&run);
	bool is_blank = !region->has_tables ||
			(count == DNVME_MEMBER_EXTENT_BLOCKS &&
			 (READ_ONCE(region->blank) & dnvme_slot_bit(dnvme_block_extent(place))));
	blk_status_t status;

	if ((is_blank && !m->has_lost_maps) || dnvme_break_reuse())
		return BLK_STS_OK;
	status = dnvme_run_open(&run, true) ?:
		 dnvme_run_reset(&run, m->has_lost_maps ? DNVME_MEMBER_STATE_LOST :
							  DNVME_MEMBER_STATE_UNWRITTEN);
	dnvme_run_release(&run);
	return status;
}

/* ---- Allocating ---------------------------------------------------------- */

/* Store @count extents in consecutive slots of one region. They may have other slots so far. */
static blk_status_t dnvme_space_assign_slots(struct dnvme_member *m, unsigned int extent,
					     unsigned int slot, unsigned int count)
{
	blk_status_t status;
	unsigned int i;

	for (i = 0; i < count; i++)
		dnvme_slot_set_owner(m, slot + i, extent + i + 1);
	status = dnvme_space_save_slots(m, slot);
	for (i = 0; i < count; i++) {
		if (status)
			dnvme_slot_set_owner(m, slot + i, 0);
		else
			dnvme_extent_set(m, extent + i, slot + i + 1);
	}
	return status;
}

static blk_status_t dnvme_space_assign_cell(struct dnvme_member *m, u32 piece, u32 cell)
{
	unsigned int slot = cell / DNVME_MEMBER_EXTENT_PIECES;
	blk_status_t status;

	dnvme_cell_set_owner(m, cell, piece + 1);
	dnvme_slot_flag(m, slot, &dnvme_slot_region(m, slot)->full, false);
	status = dnvme_space_save_cells(m, slot);
	if (status)
		dnvme_cell_set_owner(m, cell, 0);
	else
		dnvme_piece_set(m, piece, cell + 1);
	return status;
}

/* dm-thin fills a pool upwards, so one write of the map can serve many extents. */
static unsigned int dnvme_space_ahead(struct dnvme_member *m, unsigned int extent,
				      unsigned int slot)
{
	unsigned int end = min(round_up(slot + 1, DNVME_MEMBER_REGION_EXTENTS), m->limit);
	unsigned int count, most = (m->limit - min(m->used_slots, m->limit)) / DNVME_AHEAD_DIVISOR;

	most = min3(most, end - slot, m->nr_extents - extent);
	for (count = 1; count < most; count++)
		if (!test_bit(slot + count, m->free_slots) || dnvme_extent_entry(m, extent + count))
			break;
	return count;
}

/* Slot 0 is kept for extent 0, whose superblocks a recovery reads without the maps. */
static unsigned int dnvme_space_free_slot(struct dnvme_member *m, unsigned int extent)
{
	unsigned int slot = find_next_bit(m->free_slots, m->limit, !!extent);

	return slot < m->limit ? slot : find_first_bit(m->free_slots, m->limit);
}

static blk_status_t dnvme_space_allocate_extent(struct dnvme_member *m, unsigned int extent)
{
	unsigned int i, slot = dnvme_space_free_slot(m, extent);
	unsigned int count = dnvme_space_ahead(m, extent, slot);
	blk_status_t status = BLK_STS_OK;

	for (i = 0; i < count && !status; i++)
		status = dnvme_space_clear(m, dnvme_extent_block(slot + i),
					   DNVME_MEMBER_EXTENT_BLOCKS);
	return status ?: dnvme_space_assign_slots(m, extent, slot, count);
}

/* The map that first has the dirty mark names all slots. Many regions can wait for it at once. */
blk_status_t dnvme_space_map_region(struct dnvme_member *m, u64 block)
{
	unsigned int i, first = round_down(dnvme_block_extent(block), DNVME_MEMBER_REGION_EXTENTS);
	struct dnvme_region *region = dnvme_slot_region(m, first);
	blk_status_t status = dnvme_region_begin_write(m, region);

	if (status)
		return status;
	dnvme_region_end_write(region);
	dnvme_space_lock(m);
	for (i = first; i < first + DNVME_MEMBER_REGION_EXTENTS && !dnvme_slot_owner(m, i); i++) {
		dnvme_slot_set_owner(m, i, i + 1);
		dnvme_extent_set(m, i, i + 1);
	}
	dnvme_space_unlock(m);
	return BLK_STS_OK;
}

blk_status_t dnvme_space_allocate(struct dnvme_member *m, u64 block)
{
	unsigned int count = 1, extent = dnvme_block_extent(block);
	blk_status_t status;
	u32 cell;

	if (dnvme_locate(m, block, &count) != DNVME_NOWHERE)
		return BLK_STS_OK;
	status = dnvme_space_make_room(m);
	if (status)
		return status;
	if (!dnvme_extent_entry(m, extent) && !bitmap_empty(m->free_slots, m->limit) &&
	    !m->has_lost_maps)
		return dnvme_space_allocate_extent(m, extent);
	return dnvme_space_find_cell(m, &cell) ?:
	       dnvme_space_clear(m, (u64)cell * DNVME_PIECE_BLOCKS, DNVME_PIECE_BLOCKS) ?:
	       dnvme_space_assign_cell(m, block / DNVME_PIECE_BLOCKS, cell);
}

/* ---- Moving -------------------------------------------------------------- */

/* A damaged block stays damaged, and keeps the checksum that its data should have. */
static u8 dnvme_state_of(enum dnvme_member_verdict verdict)
{
	switch (verdict) {
	case DNVME_BLOCK_UNWRITTEN:
		return DNVME_MEMBER_STATE_UNWRITTEN;
	case DNVME_BLOCK_BAD:
		return DNVME_MEMBER_STATE_BAD;
	case DNVME_BLOCK_LOST:
		return DNVME_MEMBER_STATE_LOST;
	default:
		return DNVME_MEMBER_STATE_WRITTEN;
	}
}

/* Move an extent or a piece to the free places from @place on. Its old ones stay allocated. */
static blk_status_t dnvme_space_move(struct dnvme_run *from, u64 place, struct dnvme_block *block)
{
	struct dnvme_member *m = from->m;
	struct dnvme_run to = {
		.m = m, .block = from->block, .place = place, .count = from->count
	};
	unsigned int i, slot = dnvme_block_extent(place);
	blk_status_t status;

	status = dnvme_space_clear(m, place, to.count) ?: dnvme_run_open(&to, true) ?:
		 dnvme_run_open(from, false);
	if (status)
		goto out;
	dnvme_slot_flag(m, slot, &dnvme_run_region(&to)->blank, false);
	if (!dnvme_break_exclusion())
		dnvme_run_lock(from);
	status = dnvme_run_verify(from, block, 0, to.count);
	for (i = 0; i < to.count; i++) {
		block[i].is_new = true;
		block[i].state = dnvme_state_of(block[i].verdict);
	}
	status = status ?:
		 dnvme_blocks_io(m, DNVME_MEMBER_WRITE, dnvme_data_position(place), block,
				 to.count) ?:
		 dnvme_run_store(&to, block);
	if (status)
		goto out;
	if (to.count == DNVME_MEMBER_EXTENT_BLOCKS)
		status = dnvme_space_assign_slots(m, dnvme_block_extent(to.block), slot, 1);
	else
		status = dnvme_space_assign_cell(m, to.block / DNVME_PIECE_BLOCKS,
						 place / DNVME_PIECE_BLOCKS);
out:
	dnvme_run_release(from);
	dnvme_run_release(&to);
	return status;
}

static blk_status_t dnvme_space_move_extent(struct dnvme_member *m, unsigned int slot,
					    struct dnvme_block *block)
{
	struct dnvme_run from = {
		.m = m,
		.block = dnvme_extent_block(dnvme_slot_owner(m, slot) - 1),
		.place = dnvme_extent_block(slot),
		.count = DNVME_MEMBER_EXTENT_BLOCKS,
	};
	u64 place = dnvme_extent_block(find_first_bit(m->free_slots, m->limit));
	blk_status_t status = dnvme_space_move(&from, place, block);

	if (status)
		return status;
	dnvme_slot_set_owner(m, slot, 0);
	return dnvme_space_save_slots(m, slot);
}

static blk_status_t dnvme_space_move_piece(struct dnvme_member *m, unsigned int slot,
					   unsigned int i, struct dnvme_block *block)
{
	u32 cell = dnvme_slot_cell(slot, i);
	struct dnvme_run from = {
		.m = m,
		.block = (u64)(dnvme_cell_owner(m, cell) - 1) * DNVME_PIECE_BLOCKS,
		.place = (u64)cell * DNVME_PIECE_BLOCKS,
		.count = DNVME_PIECE_BLOCKS,
	};

	return dnvme_space_find_cell(m, &cell) ?:
	       dnvme_space_move(&from, (u64)cell * DNVME_PIECE_BLOCKS, block) ?:
	       dnvme_space_free_cells(m, slot, BIT(i));
}

blk_status_t dnvme_space_vacate(struct dnvme_member *m, unsigned int slot,
				struct dnvme_block *block)
{
	blk_status_t status = dnvme_space_collect(m, slot, true);
	u32 owner = dnvme_slot_owner(m, slot);

	if (!status && owner && owner != DNVME_MEMBER_PACKED) {
		u32 first = (owner - 1) * DNVME_MEMBER_EXTENT_PIECES;

		status = dnvme_space_make_room(m);
		if (!status && !bitmap_empty(m->free_slots, m->limit))
			return dnvme_space_move_extent(m, slot, block);
		status = status ?: dnvme_space_pack(m, slot, first, U16_MAX);
	}
	while (!status && dnvme_slot_owner(m, slot)) {
		u16 cells = dnvme_slot_cells(m, slot);

		status = cells ? dnvme_space_move_piece(m, slot, __ffs(cells), block) :
				 dnvme_space_free_cells(m, slot, 0);
	}
	return status;
}
