// SPDX-License-Identifier: GPL-2.0-only

#include <linux/slab.h>

#include "../break.h"
#include "directory.h"
#include "maps.h"

#define DNVME_GROUP_CELL_MAPS (DNVME_MEMBER_GROUP_EXTENTS / DNVME_MEMBER_CELL_MAP_SLOTS)
#define DNVME_SECTOR_SLOTS (DNVME_MEMBER_SECTOR_CELLS / DNVME_MEMBER_EXTENT_PIECES)
#define DNVME_FEATURES (DNVME_MEMBER_FEATURE_SPARSE | DNVME_MEMBER_FEATURE_LOST_MAPS)

static sector_t dnvme_map_position(unsigned int group, unsigned int copy)
{
	return dnvme_metadata_position(group,
				       copy ? DNVME_MEMBER_SECOND_MAP : DNVME_MEMBER_FIRST_MAP);
}

/* @number counts the cell maps of the whole member. */
static sector_t dnvme_cell_map_position(unsigned int number, unsigned int copy)
{
	unsigned int first = copy ? DNVME_MEMBER_SECOND_CELLS : DNVME_MEMBER_FIRST_CELLS;

	return dnvme_metadata_position(number / DNVME_GROUP_CELL_MAPS,
				       first + number % DNVME_GROUP_CELL_MAPS);
}

/* ---- Writing ------------------------------------------------------------- */

static void dnvme_region_encode(struct dnvme_member *m, struct dnvme_region *region,
				struct dnvme_member_region *entry)
{
	unsigned int i, first = dnvme_region_number(m, region) * DNVME_MEMBER_REGION_EXTENTS;
	u64 unchecked = 0;
	u32 flags = 0;

	spin_lock_irq(&region->lock);
	if (region->has_tables || region->marking)
		flags = DNVME_MEMBER_REGION_HAS_TABLES;
	for (i = 0; i < DNVME_MEMBER_REGION_EXTENTS && flags; i++) {
		entry->extent[i] = cpu_to_le32(m->is_sparse ? region->owner[i] : first + i + 1);
		if (dnvme_slot_is_unchecked(m, first + i))
			unchecked |= BIT_ULL(i);
	}
	for (i = 0; i < DNVME_REGION_TABLES; i++)
		entry->sequence[i] = cpu_to_le32(region->sequence[i]);
	if ((region->dirty || region->marking) && !dnvme_break_mark())
		flags |= DNVME_MEMBER_REGION_DIRTY;
	if (m->has_lost_maps)
		flags |= DNVME_MEMBER_REGION_LOST_MAPS;
	entry->tables_since = cpu_to_le64(region->tables_since);
	entry->full = cpu_to_le64(region->full);
	spin_unlock_irq(&region->lock);
	entry->unchecked = cpu_to_le64(unchecked);
	entry->flags = cpu_to_le32(flags);
}

void dnvme_map_write(struct dnvme_member *m, struct dnvme_batch *batch, unsigned int group)
{
	unsigned int copy, i;

	for (copy = 0; copy < 2; copy++) {
		sector_t position = dnvme_map_position(group, copy);
		struct dnvme_member_map *map = dnvme_metadata_alloc();

		memset(map, 0, sizeof(*map));
		map->header.magic = cpu_to_le64(DNVME_MEMBER_MAGIC);
		map->header.version = cpu_to_le32(DNVME_MEMBER_VERSION);
		map->header.features = cpu_to_le32(m->features);
		map->header.groups = cpu_to_le32(READ_ONCE(m->formatted_groups));
		map->header.span = cpu_to_le32(READ_ONCE(m->span));
		map->header.growths = cpu_to_le64(m->growths);
		export_uuid(map->header.uuid, &m->uuid);
		for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS; i++)
			dnvme_region_encode(m, dnvme_group_regions(m, group) + i, &map->region[i]);
		dnvme_seal_block(m, map, position);
		dnvme_batch_write(m, batch, position, map);
	}
}

static blk_status_t dnvme_maps_save(struct dnvme_member *m, unsigned int first, unsigned int end)
{
	struct dnvme_batch batch;

	atomic64_inc(&m->generation);
	dnvme_batch_init(&batch);
	while (first < end)
		dnvme_map_write(m, &batch, first++);
	return dnvme_batch_wait(&batch);
}

blk_status_t dnvme_cell_map_save(struct dnvme_member *m, unsigned int slot)
{
	const unsigned int cells = DNVME_MEMBER_CELL_MAP_SLOTS * DNVME_MEMBER_EXTENT_PIECES;
	unsigned int copy, i, number = slot / DNVME_MEMBER_CELL_MAP_SLOTS;
	struct dnvme_batch batch;

	atomic64_inc(&m->generation);
	dnvme_batch_init(&batch);
	for (copy = 0; copy < 2; copy++) {
		sector_t position = dnvme_cell_map_position(number, copy);
		struct dnvme_member_cell_map *map = dnvme_metadata_alloc();

		memset(map, 0, sizeof(*map));
		for (i = 0; i < cells; i++)
			map->sector[i / DNVME_MEMBER_SECTOR_CELLS]
				.piece[i % DNVME_MEMBER_SECTOR_CELLS] =
				cpu_to_le32(dnvme_cell_owner(m, number * cells + i));
		dnvme_seal_block(m, map, position);
		dnvme_batch_write(m, &batch, position, map);
	}
	return dnvme_batch_wait(&batch);
}

/* ---- Reading ------------------------------------------------------------- */

/* Pairs of copies that are read together. */
struct dnvme_copies {
	struct dnvme_block *block;
	unsigned int count;
	sector_t position[2 * DNVME_BATCH_GROUPS];
};

/* The state of one attempt to load the maps. */
struct dnvme_load {
	struct dnvme_member *m;
	struct dnvme_copies maps;
	struct dnvme_copies cell_maps;
	unsigned int span;	/* the entries of later slots are ignored */
	bool has_grown;		/* the header has fewer growths than the table */
	bool is_identity;	/* each slot can hold only the extent with its number */
	bool must_save;		/* the metadata block that was decoded last */
	u64 unchecked[DNVME_MEMBER_GROUP_REGIONS];	/* slots of the current group */
};

/* An unreadable copy becomes zeroes, which are not sealed. */
static blk_status_t dnvme_copies_read(struct dnvme_member *m, struct dnvme_copies *copies)
{
	struct dnvme_block *block = copies->block;
	struct dnvme_batch batch;
	unsigned int i;

	dnvme_batch_init(&batch);
	for (i = 0; i < copies->count; i++)
		dnvme_batch_read(m, &batch, copies->position[i], block[i].data);
	if (!dnvme_batch_wait(&batch))
		return BLK_STS_OK;
	for (i = 0; i < copies->count; i++) {
		sector_t position = copies->position[i];
		blk_status_t status = dnvme_blocks_io(m, REQ_OP_READ, position, &block[i], 1);

		if (status && !dnvme_is_block_error(m, status, position, block[i].data))
			return status;
		if (status)
			memset(block[i].data, 0, DNVME_MEMBER_BLOCK);
	}
	return BLK_STS_OK;
}

static blk_status_t dnvme_maps_read(struct dnvme_load *load, unsigned int first, unsigned int count)
{
	struct dnvme_copies *maps = &load->maps;

	for (maps->count = 0; maps->count < 2 * count; maps->count++)
		maps->position[maps->count] =
			dnvme_map_position(first + maps->count / 2, maps->count % 2);
	return dnvme_copies_read(load->m, maps);
}

/* The newer valid one of the two copies of a sector, or NULL. They should be equal. */
static const void *dnvme_newest_sector(struct dnvme_load *load, const struct dnvme_copies *copies,
				       unsigned int pair, unsigned int sector)
{
	const struct dnvme_member_region *newest = NULL;
	struct dnvme_member *m = load->m;
	u64 generation[2] = { };
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(generation); i++) {
		const struct dnvme_member_region *copy =
			copies->block[2 * pair + i].data + sector * SECTOR_SIZE;

		if (!dnvme_sector_is_sealed(m, copy, copies->position[2 * pair + i] + sector)) {
			atomic64_inc(&m->damaged_metadata);
			continue;
		}
		generation[i] = le64_to_cpu(copy->seal.generation);
		if (!newest || generation[i] > generation[0])
			newest = copy;
		if (generation[i] > atomic64_read(&m->generation))
			atomic64_set(&m->generation, generation[i]);
	}
	load->must_save |= generation[0] != generation[1];
	return newest;
}

/* ---- Decoding ------------------------------------------------------------ */

static blk_status_t dnvme_load_refuse(struct dnvme_load *load, const char *why)
{
	DMERR_LIMIT("%s: %s", dnvme_member_name(load->m), why);
	return BLK_STS_IOERR;
}

static void dnvme_load_lose_map(struct dnvme_load *load)
{
	if (!load->m->has_lost_maps)
		DMERR("%s: both copies of a map are damaged; blocks without a place are lost",
		      dnvme_member_name(load->m));
	load->m->has_lost_maps = true;
	load->m->features |= DNVME_MEMBER_FEATURE_LOST_MAPS;
}

/* The last region of a member that becomes sparse is mapped beyond the end of its space. */
static blk_status_t dnvme_slot_check_unused(struct dnvme_load *load, unsigned int slot)
{
	const unsigned int sectors = DNVME_MEMBER_EXTENT_BLOCKS / DNVME_MEMBER_SECTOR_BLOCKS;
	sector_t position = dnvme_table_position(slot / 2);
	struct dnvme_block *block = load->cell_maps.block;
	const struct dnvme_member_table *table = block->data;
	blk_status_t status = dnvme_blocks_io(load->m, REQ_OP_READ, position, block, 1);
	unsigned int i;

	for (i = slot % 2 * sectors; i < (slot % 2 + 1) * sectors && !status; i++) {
		const struct dnvme_member_sums *sums = &table->sector[i];

		if (dnvme_sector_is_sealed(load->m, sums, position + i) &&
		    memchr_inv(sums->state, DNVME_MEMBER_STATE_UNWRITTEN, sizeof(sums->state)))
			return dnvme_load_refuse(load, "its data exceeds the space in the table");
	}
	return status;
}

/*
 * A crash during a move leaves two places for the same data. Data moves only
 * downwards, and the maps are decoded upwards, so the first one is the newer one.
 */
static blk_status_t dnvme_slot_decode(struct dnvme_load *load, unsigned int slot, u32 owner)
{
	struct dnvme_member *m = load->m;

	if (load->is_identity && owner && owner != slot + 1)
		return dnvme_load_refuse(load, "a map is invalid");
	if (load->is_identity && dnvme_slot_region(m, slot)->has_tables)
		owner = slot + 1;
	if (!owner)
		return BLK_STS_OK;
	if (slot >= load->span)
		return load->is_identity ? dnvme_slot_check_unused(load, slot) : BLK_STS_OK;
	if (owner != DNVME_MEMBER_PACKED) {
		if (dnvme_extent_entry(m, owner - 1) && !dnvme_break_duplicate()) {
			load->must_save = true;
			return BLK_STS_OK;
		}
		dnvme_extent_set(m, owner - 1, slot + 1);
	}
	dnvme_slot_set_owner(m, slot, owner);
	return BLK_STS_OK;
}

/* If the mapping is known without an entry, each table shows by itself whether it is valid. */
static blk_status_t dnvme_region_decode(struct dnvme_load *load, struct dnvme_region *region,
					const struct dnvme_member_region *entry)
{
	unsigned int i, number = dnvme_region_number(load->m, region);
	unsigned int first = number * DNVME_MEMBER_REGION_EXTENTS;
	u32 flags = entry ? le32_to_cpu(entry->flags) : DNVME_MEMBER_REGION_HAS_TABLES;
	u64 *unchecked = &load->unchecked[number % DNVME_MEMBER_GROUP_REGIONS];
	blk_status_t status = BLK_STS_OK;

	if ((!entry && !load->is_identity && first < load->span) ||
	    (flags & DNVME_MEMBER_REGION_LOST_MAPS))
		dnvme_load_lose_map(load);
	region->has_tables = (flags & DNVME_MEMBER_REGION_HAS_TABLES) || entry->extent[0];
	for (i = 0; i < DNVME_MEMBER_REGION_EXTENTS && !status; i++)
		status = dnvme_slot_decode(load, first + i,
					   entry ? le32_to_cpu(entry->extent[i]) : 0);
	for (i = 0; i < DNVME_REGION_TABLES; i++)
		region->sequence[i] = entry ? le32_to_cpu(entry->sequence[i]) : 0;
	region->tables_since = entry ? le64_to_cpu(entry->tables_since) : 0;
	region->full = entry ? le64_to_cpu(entry->full) : 0;
	*unchecked = entry ? le64_to_cpu(entry->unchecked) : 0;
	if (flags & DNVME_MEMBER_REGION_DIRTY) {
		region->full = 0;
		*unchecked = U64_MAX;
	}
	return status;
}

static void dnvme_cells_decode(struct dnvme_load *load, unsigned int slot,
			       const struct dnvme_member_cells *sector)
{
	u32 first = slot * DNVME_MEMBER_EXTENT_PIECES, cell;
	struct dnvme_member *m = load->m;

	if (!sector)
		dnvme_load_lose_map(load);
	for (cell = first; cell < first + DNVME_MEMBER_EXTENT_PIECES && sector; cell++) {
		u32 owner = le32_to_cpu(sector->piece[cell % DNVME_MEMBER_SECTOR_CELLS]);
		u64 block = (u64)(owner - 1) * DNVME_PIECE_BLOCKS;
		unsigned int count = 1;

		if (!owner)
			continue;
		if (dnvme_locate(m, block, &count) != DNVME_NOWHERE && !dnvme_break_duplicate()) {
			load->must_save = true;
			continue;
		}
		dnvme_piece_set(m, owner - 1, cell + 1);
		dnvme_cell_set_owner(m, cell, owner);
	}
}

static bool dnvme_cell_map_is_used(struct dnvme_member *m, unsigned int number)
{
	unsigned int slot = number * DNVME_MEMBER_CELL_MAP_SLOTS;

	while (slot < (number + 1) * DNVME_MEMBER_CELL_MAP_SLOTS)
		if (dnvme_slot_owner(m, slot++) == DNVME_MEMBER_PACKED)
			return true;
	return false;
}

/* A cell map whose damage has lost data stays as it is until a header says so. */
static blk_status_t dnvme_cell_maps_load(struct dnvme_load *load, unsigned int group)
{
	unsigned int number[DNVME_GROUP_CELL_MAPS], count = 0, i, slot;
	struct dnvme_copies *maps = &load->cell_maps;
	struct dnvme_member *m = load->m;
	blk_status_t status;

	for (i = group * DNVME_GROUP_CELL_MAPS; i < (group + 1) * DNVME_GROUP_CELL_MAPS; i++)
		if (dnvme_cell_map_is_used(m, i))
			number[count++] = i;
	for (maps->count = 0; maps->count < 2 * count; maps->count++)
		maps->position[maps->count] =
			dnvme_cell_map_position(number[maps->count / 2], maps->count % 2);
	status = dnvme_copies_read(m, maps);
	for (i = 0; i < count && !status; i++) {
		unsigned int first = number[i] * DNVME_MEMBER_CELL_MAP_SLOTS;

		load->must_save = false;
		for (slot = 0; slot < DNVME_MEMBER_CELL_MAP_SLOTS; slot++)
			if (dnvme_slot_owner(m, first + slot) == DNVME_MEMBER_PACKED)
				dnvme_cells_decode(load, first + slot,
						   dnvme_newest_sector(load, maps, i,
								       slot / DNVME_SECTOR_SLOTS));
		if (load->must_save && !m->has_lost_maps)
			status = dnvme_cell_map_save(m, first);
	}
	return status;
}

static void dnvme_slot_set_unchecked(struct dnvme_member *m, unsigned int slot)
{
	u32 owner = dnvme_slot_owner(m, slot);
	unsigned int i;

	if (owner && owner != DNVME_MEMBER_PACKED && owner <= m->nr_extents)
		dnvme_extent_set_unchecked(m, owner - 1);
	for (i = 0; i < DNVME_MEMBER_EXTENT_PIECES && owner == DNVME_MEMBER_PACKED; i++) {
		u32 piece = dnvme_cell_owner(m, slot * DNVME_MEMBER_EXTENT_PIECES + i);

		if (piece)
			dnvme_extent_set_unchecked(m, (piece - 1) / DNVME_MEMBER_EXTENT_PIECES);
	}
}

/*
 * A duplicate must be gone from the disk before its original can be freed. A copy
 * of a map that only differs from the other is written later, and may fail then.
 */
static blk_status_t dnvme_group_load(struct dnvme_load *load, unsigned int group)
{
	const struct dnvme_member_region *entry[DNVME_MEMBER_GROUP_REGIONS];
	unsigned int i, pair = group % DNVME_BATCH_GROUPS;
	struct dnvme_member *m = load->m;
	blk_status_t status = BLK_STS_OK;
	bool has_duplicate;

	load->must_save = false;
	dnvme_newest_sector(load, &load->maps, pair, 0);
	for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS; i++)
		entry[i] = dnvme_newest_sector(load, &load->maps, pair, 1 + i);
	if (load->must_save)
		set_bit(group, m->changed_groups);

	load->must_save = false;
	for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS && !status; i++)
		status = dnvme_region_decode(load, dnvme_group_regions(m, group) + i, entry[i]);
	has_duplicate = load->must_save;
	status = status ?: dnvme_cell_maps_load(load, group);
	for (i = 0; i < DNVME_MEMBER_GROUP_EXTENTS && !status; i++)
		if (load->unchecked[i / DNVME_MEMBER_REGION_EXTENTS] & dnvme_slot_bit(i))
			dnvme_slot_set_unchecked(m, group * DNVME_MEMBER_GROUP_EXTENTS + i);
	if (!status && has_duplicate && !m->has_lost_maps)
		status = dnvme_maps_save(m, group, group + 1);
	return status;
}

static blk_status_t dnvme_header_decode(struct dnvme_load *load,
					const struct dnvme_member_header *header)
{
	struct dnvme_member *m = load->m;

	m->features = le32_to_cpu(header->features);
	m->formatted_groups = le32_to_cpu(header->groups);
	m->span = le32_to_cpu(header->span);
	if (le32_to_cpu(header->version) != DNVME_MEMBER_VERSION || (m->features & ~DNVME_FEATURES))
		return dnvme_load_refuse(load,
					 "a newer version has written it; upgrade dm-dnvme");
	if (!(m->features & DNVME_MEMBER_FEATURE_SPARSE))
		return m->is_sparse && m->formatted_groups > m->nr_groups ?
			       dnvme_load_refuse(load, "its data exceeds the space in the table") :
			       BLK_STS_OK;
	if (!m->is_sparse)
		return dnvme_load_refuse(load, "it is sparse, but the table lacks that option");
	if (le64_to_cpu(header->growths) > m->growths)
		return dnvme_load_refuse(load, "it has grown since its record was written");
	load->has_grown = le64_to_cpu(header->growths) < m->growths;
	if (m->span > m->nr_slots)
		return dnvme_load_refuse(load, "its data exceeds the space in the table");
	m->formatted_groups = dnvme_groups_for(m->span);
	return BLK_STS_OK;
}

static blk_status_t dnvme_header_load(struct dnvme_load *load)
{
	blk_status_t status = dnvme_maps_read(load, 0, 1);
	const struct dnvme_member_header *header;
	struct dnvme_member *m = load->m;

	if (status)
		return status;
	header = dnvme_newest_sector(load, &load->maps, 0, 0);
	atomic64_set(&m->damaged_metadata, 0);
	m->features = 0;
	m->formatted_groups = 0;
	m->span = 0;
	if (header) {
		status = dnvme_header_decode(load, header);
	} else if (!m->may_format) {
		DMERR("%s: no valid header; blocks without a valid table are lost",
		      dnvme_member_name(m));
		m->formatted_groups = m->nr_groups;
		m->features = m->is_sparse ? DNVME_FEATURES : 0;
		m->span = m->is_sparse ? m->nr_slots : 0;
	}
	m->has_lost_maps = m->features & DNVME_MEMBER_FEATURE_LOST_MAPS;
	load->is_identity = !(m->features & DNVME_MEMBER_FEATURE_SPARSE);
	if (!load->is_identity)
		load->span = m->span;
	else if (m->is_sparse)
		load->span = m->formatted_groups ? m->nr_slots : 0;
	else
		load->span = UINT_MAX;
	return status;
}

static blk_status_t dnvme_groups_load(struct dnvme_load *load)
{
	unsigned int group, end = min(load->m->formatted_groups, load->m->nr_groups);
	blk_status_t status = BLK_STS_OK;

	for (group = 0; group < end && !status; group++) {
		if (!(group % DNVME_BATCH_GROUPS))
			status = dnvme_maps_read(load, group, min(end - group, DNVME_BATCH_GROUPS));
		status = status ?: dnvme_group_load(load, group);
		cond_resched();
	}
	return status;
}

/*
 * The first header declares the maps valid, so it changes last, even within its
 * own map. The last old map of a sparse member can have entries beyond the span.
 * After a loss, the first header must say so before a damaged map is replaced.
 */
static blk_status_t dnvme_groups_format(struct dnvme_load *load)
{
	struct dnvme_member *m = load->m;
	unsigned int span = m->is_sparse ? max(load->span, m->limit) : 0;
	unsigned int groups = m->is_sparse ? dnvme_groups_for(span) : m->nr_groups;
	blk_status_t status = m->has_lost_maps ? dnvme_maps_save(m, 0, 1) : BLK_STS_OK;

	if (status || (m->formatted_groups >= groups && m->span == span && !load->has_grown))
		return status;
	status = dnvme_maps_save(m, m->formatted_groups - (m->is_sparse && m->formatted_groups),
				 groups);
	m->formatted_groups = groups;
	m->span = span;
	if (m->is_sparse)
		m->features |= DNVME_MEMBER_FEATURE_SPARSE;
	return status ?: dnvme_maps_save(m, 0, 1);
}

blk_status_t dnvme_maps_load(struct dnvme_member *m)
{
	unsigned int maps = 2 * min(m->nr_groups, DNVME_BATCH_GROUPS);
	struct dnvme_load *load = kzalloc(sizeof(*load), GFP_NOIO | __GFP_NOFAIL);
	struct dnvme_buffer buffer;
	blk_status_t status;

	dnvme_directory_reset(m);
	dnvme_buffer_alloc(&buffer, maps + (m->is_sparse ? 2 * DNVME_GROUP_CELL_MAPS : 0));
	load->m = m;
	load->maps.block = buffer.block;
	load->cell_maps.block = buffer.block + maps;
	status = dnvme_header_load(load) ?: dnvme_groups_load(load) ?: dnvme_groups_format(load);
	dnvme_buffer_free(&buffer);
	kfree(load);
	return status;
}
