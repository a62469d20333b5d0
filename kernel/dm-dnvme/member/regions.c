// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bitmap.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "../break.h"
#include "regions.h"
#include "sums.h"

/* A region stays dirty for so many ticks of one second after its last write. */
#define DNVME_IDLE_TICKS 10

/* The maps of so many groups are read at the same time. */
#define DNVME_LOAD_GROUPS 32U

static const unsigned int dnvme_map_blocks[] = { DNVME_MEMBER_FIRST_MAP, DNVME_MEMBER_SECOND_MAP };

static unsigned int dnvme_region_number(const struct dnvme_member *m,
					const struct dnvme_region *region)
{
	return region - m->region;
}

/* dnvme_member->region has whole groups, so that a map never refers to a missing region. */
static struct dnvme_region *dnvme_group_regions(const struct dnvme_member *m, unsigned int group)
{
	return &m->region[group * DNVME_MEMBER_GROUP_REGIONS];
}

static void dnvme_region_changed(struct dnvme_member *m, const struct dnvme_region *region)
{
	set_bit(dnvme_region_number(m, region) / DNVME_MEMBER_GROUP_REGIONS, m->changed_groups);
}

/* The extents of a region that are within the member. */
static u64 dnvme_region_extents(const struct dnvme_member *m, unsigned int number)
{
	unsigned int first = number * DNVME_MEMBER_REGION_EXTENTS;

	if (first >= m->nr_extents)
		return 0;
	return GENMASK_ULL(min(m->nr_extents - first, DNVME_MEMBER_REGION_EXTENTS + 0U) - 1, 0);
}

/* ---- Writing maps -------------------------------------------------------- */

static void dnvme_region_encode(const struct dnvme_member *m, struct dnvme_region *region,
				struct dnvme_member_region *entry)
{
	unsigned int i, first = dnvme_region_number(m, region) * DNVME_MEMBER_REGION_EXTENTS;

	spin_lock_irq(&region->lock);
	for (i = 0; i < DNVME_MEMBER_REGION_EXTENTS && (region->mapped || region->marking); i++)
		entry->extent[i] = cpu_to_le32(first + i + 1);
	for (i = 0; i < DNVME_REGION_TABLES; i++)
		entry->sequence[i] = cpu_to_le32(region->sequence[i]);
	entry->unchecked = cpu_to_le64(region->unchecked);
	if ((region->dirty || region->marking) && !dnvme_break_mark())
		entry->flags = cpu_to_le32(DNVME_MEMBER_REGION_DIRTY);
	spin_unlock_irq(&region->lock);
}

static void dnvme_group_write(struct dnvme_member *m, struct dnvme_batch *batch, unsigned int group)
{
	unsigned int copy, i;

	for (copy = 0; copy < ARRAY_SIZE(dnvme_map_blocks); copy++) {
		sector_t position = dnvme_metadata_position(group, dnvme_map_blocks[copy]);
		struct dnvme_member_map *map = dnvme_metadata_alloc();

		memset(map, 0, sizeof(*map));
		map->header.magic = cpu_to_le64(DNVME_MEMBER_MAGIC);
		map->header.version = cpu_to_le32(DNVME_MEMBER_VERSION);
		map->header.groups = cpu_to_le32(m->formatted_groups);
		export_uuid(map->header.uuid, &m->uuid);
		for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS; i++)
			dnvme_region_encode(m, dnvme_group_regions(m, group) + i, &map->region[i]);
		dnvme_seal_block(m, map, position);
		dnvme_batch_write(m, batch, position, map);
	}
}

static blk_status_t dnvme_groups_write(struct dnvme_member *m, unsigned int first, unsigned int end)
{
	struct dnvme_batch batch;

	WRITE_ONCE(m->generation, m->generation + 1);
	dnvme_batch_init(&batch);
	while (first < end)
		dnvme_group_write(m, &batch, first++);
	return dnvme_batch_wait(&batch);
}

/* Write tables in which all blocks are unwritten. */
static void dnvme_region_write_tables(struct dnvme_member *m, struct dnvme_batch *batch,
				      unsigned int number)
{
	unsigned int i;

	for (i = 0; i < DNVME_REGION_TABLES; i++) {
		sector_t position = dnvme_table_position(number * DNVME_REGION_TABLES + i);
		void *table = dnvme_metadata_alloc();

		memset(table, 0, DNVME_MEMBER_BLOCK);
		dnvme_seal_block(m, table, position);
		dnvme_batch_write(m, batch, position, table);
	}
}

static void dnvme_group_begin_marking(struct dnvme_member *m, struct dnvme_batch *batch,
				      unsigned int group)
{
	struct dnvme_region *region = dnvme_group_regions(m, group);
	unsigned int i;

	for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS; i++, region++) {
		spin_lock_irq(&region->lock);
		region->marking = region->wanted;
		spin_unlock_irq(&region->lock);
		if (region->marking && !region->mapped)
			dnvme_region_write_tables(m, batch, dnvme_region_number(m, region));
	}
}

static void dnvme_group_end_marking(struct dnvme_member *m, unsigned int group, blk_status_t status)
{
	struct dnvme_region *region = dnvme_group_regions(m, group);
	unsigned int i;

	for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS; i++, region++) {
		if (!region->marking)
			continue;
		spin_lock_irq(&region->lock);
		region->marking = false;
		region->wanted = false;
		region->error = status;
		if (!status) {
			WRITE_ONCE(region->mapped, true);
			region->dirty = true;
			region->idle_ticks = 0;
			set_bit(dnvme_region_number(m, region), m->dirty_regions);
		}
		spin_unlock_irq(&region->lock);
	}
}

/*
 * Write the maps of up to DNVME_LOAD_GROUPS changed groups from *@next on. New
 * tables must be durable before a map refers to them. A map that cannot be
 * written is not retried, because only a missing dirty mark is unsafe.
 */
static void dnvme_groups_save(struct dnvme_member *m, unsigned int *next)
{
	unsigned int group[DNVME_LOAD_GROUPS], count = 0, i;
	struct dnvme_batch batch;
	blk_status_t status;

	WRITE_ONCE(m->generation, m->generation + 1);
	dnvme_batch_init(&batch);
	for (; *next < m->nr_groups && count < ARRAY_SIZE(group); ++*next) {
		if (!test_bit(*next, m->changed_groups))
			continue;
		clear_bit(*next, m->changed_groups);
		dnvme_group_begin_marking(m, &batch, *next);
		group[count++] = *next;
	}
	status = dnvme_batch_wait(&batch);

	dnvme_batch_init(&batch);
	for (i = 0; i < count && !status; i++)
		dnvme_group_write(m, &batch, group[i]);
	status = dnvme_batch_wait(&batch) ?: status;

	for (i = 0; i < count; i++)
		dnvme_group_end_marking(m, group[i], status);
	dnvme_member_wake(m);
}

/* ---- Loading ------------------------------------------------------------- */

/*
 * Read both copies of the maps of @count groups into @block. An unreadable copy
 * becomes zeroes, which are not sealed.
 */
static blk_status_t dnvme_groups_read(struct dnvme_member *m, unsigned int first,
				      unsigned int count, struct dnvme_block *block)
{
	struct dnvme_batch batch;
	unsigned int i;

	dnvme_batch_init(&batch);
	for (i = 0; i < 2 * count; i++)
		dnvme_batch_read(m, &batch,
				 dnvme_metadata_position(first + i / 2, dnvme_map_blocks[i % 2]),
				 block[i].data);
	if (!dnvme_batch_wait(&batch))
		return BLK_STS_OK;
	for (i = 0; i < 2 * count; i++) {
		sector_t position = dnvme_metadata_position(first + i / 2, dnvme_map_blocks[i % 2]);
		blk_status_t status = dnvme_blocks_io(m, REQ_OP_READ, position, &block[i], 1);

		if (status && !dnvme_is_block_error(m, status, position, block[i].data))
			return status;
		if (status)
			memset(block[i].data, 0, DNVME_MEMBER_BLOCK);
	}
	return BLK_STS_OK;
}

/*
 * The newer valid one of the two copies of a map sector, or NULL. If they differ,
 * the map is written again.
 */
static const void *dnvme_newest_sector(struct dnvme_member *m, unsigned int group,
				       const struct dnvme_block *copies, unsigned int sector)
{
	const struct dnvme_member_region *newest = NULL;
	u64 generation[2] = { };
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(generation); i++) {
		const struct dnvme_member_region *copy = copies[i].data + sector * SECTOR_SIZE;
		sector_t position = dnvme_metadata_position(group, dnvme_map_blocks[i]) + sector;

		if (!dnvme_sector_is_sealed(m, copy, position)) {
			atomic64_inc(&m->damaged_metadata);
			continue;
		}
		generation[i] = le64_to_cpu(copy->seal.generation);
		if (!newest || generation[i] > generation[0])
			newest = copy;
		WRITE_ONCE(m->generation, max(m->generation, generation[i]));
	}
	if (generation[0] != generation[1])
		set_bit(group, m->changed_groups);
	return newest;
}

/* Without an entry, each table shows by itself whether it is valid. */
static bool dnvme_region_decode(struct dnvme_member *m, struct dnvme_region *region,
				const struct dnvme_member_region *entry)
{
	unsigned int i, number = dnvme_region_number(m, region);

	region->mapped = !entry || entry->extent[0];
	region->unchecked = entry ? le64_to_cpu(entry->unchecked) : 0;
	for (i = 0; i < DNVME_REGION_TABLES; i++)
		region->sequence[i] = entry ? le32_to_cpu(entry->sequence[i]) : 0;
	if (!entry)
		return true;
	if (le32_to_cpu(entry->flags) & DNVME_MEMBER_REGION_DIRTY)
		region->unchecked |= dnvme_region_extents(m, number);
	for (i = 0; i < DNVME_MEMBER_REGION_EXTENTS; i++)
		if (le32_to_cpu(entry->extent[i]) !=
		    (region->mapped ? number * DNVME_MEMBER_REGION_EXTENTS + i + 1 : 0))
			return false;
	return true;
}

static blk_status_t dnvme_regions_refuse(struct dnvme_member *m)
{
	DMERR_LIMIT("%s: a newer version has written this member; upgrade dm-dnvme",
		    dnvme_member_name(m));
	return BLK_STS_IOERR;
}

static blk_status_t dnvme_regions_read_header(struct dnvme_member *m, struct dnvme_block *block)
{
	blk_status_t status = dnvme_groups_read(m, 0, 1, block);
	const struct dnvme_member_header *header;

	if (status)
		return status;
	header = dnvme_newest_sector(m, 0, block, 0);
	atomic64_set(&m->damaged_metadata, 0);
	if (header && (le32_to_cpu(header->version) != DNVME_MEMBER_VERSION || header->features))
		return dnvme_regions_refuse(m);
	if (header) {
		m->formatted_groups = le32_to_cpu(header->groups);
	} else if (m->may_format) {
		m->formatted_groups = 0;
	} else {
		DMERR("%s: no valid header; blocks without a valid table are lost",
		      dnvme_member_name(m));
		m->formatted_groups = m->nr_groups;
	}
	return BLK_STS_OK;
}

static blk_status_t dnvme_regions_read_maps(struct dnvme_member *m, struct dnvme_block *block)
{
	unsigned int group, i, end = min(m->formatted_groups, m->nr_groups);

	for (group = 0; group < end; group++) {
		const struct dnvme_block *copies = &block[group % DNVME_LOAD_GROUPS * 2];
		blk_status_t status = BLK_STS_OK;

		if (copies == block)
			status = dnvme_groups_read(m, group, min(end - group, DNVME_LOAD_GROUPS),
						   block);
		if (status)
			return status;
		dnvme_newest_sector(m, group, copies, 0);
		for (i = 0; i < DNVME_MEMBER_GROUP_REGIONS; i++)
			if (!dnvme_region_decode(m, dnvme_group_regions(m, group) + i,
						 dnvme_newest_sector(m, group, copies, 1 + i)))
				return dnvme_regions_refuse(m);
	}
	return BLK_STS_OK;
}

/* The first header declares the maps valid, so it changes last, even within its own map. */
static blk_status_t dnvme_regions_format(struct dnvme_member *m)
{
	blk_status_t status;

	if (m->formatted_groups >= m->nr_groups)
		return BLK_STS_OK;
	status = dnvme_groups_write(m, m->formatted_groups, m->nr_groups);
	m->formatted_groups = m->nr_groups;
	return status ?: dnvme_groups_write(m, 0, 1);
}

static void dnvme_regions_load(struct dnvme_member *m)
{
	struct dnvme_buffer buffer;
	blk_status_t status;

	dnvme_buffer_alloc(&buffer, 2 * min(m->nr_groups, DNVME_LOAD_GROUPS));
	status = dnvme_regions_read_header(m, buffer.block) ?:
		 dnvme_regions_read_maps(m, buffer.block) ?: dnvme_regions_format(m);
	dnvme_buffer_free(&buffer);
	/* Publishes the regions to dnvme_regions_loaded(). */
	smp_store_release(&m->state, status ? DNVME_MEMBER_FAILED : DNVME_MEMBER_LOADED);
	/* Publishes the state to dnvme_regions_wait(). */
	smp_store_release(&m->load_attempts, m->load_attempts + 1);
	dnvme_member_wake(m);
}

blk_status_t dnvme_regions_wait(struct dnvme_member *m)
{
	unsigned int attempts = smp_load_acquire(&m->load_attempts); /* see above */

	if (!dnvme_regions_loaded(m)) {
		queue_work(m->meta_wq, &m->map_work);
		/* See above. */
		wait_event_idle(m->wait, smp_load_acquire(&m->load_attempts) != attempts);
	}
	return dnvme_regions_loaded(m) ? BLK_STS_OK : BLK_STS_IOERR;
}

static void dnvme_regions_map_work(struct work_struct *work)
{
	struct dnvme_member *m = container_of(work, struct dnvme_member, map_work);
	unsigned int noio = memalloc_noio_save();
	unsigned int next = 0;
	struct blk_plug plug;

	blk_start_plug(&plug);
	if (!dnvme_regions_loaded(m))
		dnvme_regions_load(m);
	while (dnvme_regions_loaded(m) && next < m->nr_groups)
		dnvme_groups_save(m, &next);
	blk_finish_plug(&plug);
	memalloc_noio_restore(noio);
}

/* ---- Dirty marks --------------------------------------------------------- */

static bool dnvme_region_admit(struct dnvme_region *region)
{
	lockdep_assert_held(&region->lock);
	if (!region->dirty)
		return false;
	region->writers++;
	region->idle_ticks = 0;
	return true;
}

bool dnvme_region_try_begin_write(struct dnvme_region *region)
{
	unsigned long flags;
	bool admitted;

	spin_lock_irqsave(&region->lock, flags);
	admitted = dnvme_region_admit(region);
	spin_unlock_irqrestore(&region->lock, flags);
	return admitted;
}

blk_status_t dnvme_region_begin_write(struct dnvme_member *m, struct dnvme_region *region)
{
	blk_status_t status = BLK_STS_OK;

	spin_lock_irq(&region->lock);
	while (!status && !dnvme_region_admit(region)) {
		region->wanted = true;
		dnvme_region_changed(m, region);
		queue_work(m->meta_wq, &m->map_work);
		spin_unlock_irq(&region->lock);
		wait_event_idle(m->wait, !READ_ONCE(region->wanted));
		spin_lock_irq(&region->lock);
		status = region->error;
	}
	spin_unlock_irq(&region->lock);
	queue_delayed_work(m->meta_wq, &m->tick, HZ);
	return status;
}

void dnvme_region_end_write(struct dnvme_region *region)
{
	unsigned long flags;

	spin_lock_irqsave(&region->lock, flags);
	region->writers--;
	spin_unlock_irqrestore(&region->lock, flags);
}

/* Remove the dirty marks of regions that have been idle for @ticks, and write the changed maps. */
static void dnvme_regions_clean(struct dnvme_member *m, unsigned int ticks)
{
	unsigned int number;

	for_each_set_bit(number, m->dirty_regions, m->nr_regions) {
		struct dnvme_region *region = &m->region[number];

		spin_lock_irq(&region->lock);
		if (region->idle_ticks < ticks) {
			region->idle_ticks++;
		} else if (!region->writers && !region->unsaved) {
			region->dirty = false;
			clear_bit(number, m->dirty_regions);
			dnvme_region_changed(m, region);
		}
		spin_unlock_irq(&region->lock);
	}
	if (dnvme_regions_loaded(m) && !bitmap_empty(m->changed_groups, m->nr_groups))
		queue_work(m->meta_wq, &m->map_work);
}

static void dnvme_regions_tick(struct work_struct *work)
{
	struct dnvme_member *m = container_of(work, struct dnvme_member, tick.work);

	dnvme_sums_save(m);
	dnvme_regions_clean(m, DNVME_IDLE_TICKS);
	if (!bitmap_empty(m->dirty_regions, m->nr_regions))
		queue_delayed_work(m->meta_wq, &m->tick, HZ);
}

/* ---- Unchecked extents --------------------------------------------------- */

bool dnvme_extent_is_unchecked(const struct dnvme_member *m, u64 block)
{
	return READ_ONCE(dnvme_block_region(m, block)->unchecked) & dnvme_extent_bit(block);
}

/* The region is dirty, and the map that removes the dirty mark saves this change. */
void dnvme_extent_set_unchecked(struct dnvme_member *m, u64 block)
{
	struct dnvme_region *region = dnvme_block_region(m, block);
	unsigned long flags;

	spin_lock_irqsave(&region->lock, flags);
	WRITE_ONCE(region->unchecked, region->unchecked | dnvme_extent_bit(block));
	spin_unlock_irqrestore(&region->lock, flags);
}

void dnvme_extent_set_checked(struct dnvme_member *m, u64 block)
{
	struct dnvme_region *region = dnvme_block_region(m, block);

	spin_lock_irq(&region->lock);
	WRITE_ONCE(region->unchecked, region->unchecked & ~dnvme_extent_bit(block));
	spin_unlock_irq(&region->lock);
	dnvme_region_changed(m, region);
	queue_delayed_work(m->meta_wq, &m->tick, HZ);
}

unsigned int dnvme_regions_unchecked(const struct dnvme_member *m, unsigned int first,
				     unsigned int *next)
{
	unsigned int number, count = 0;

	*next = DNVME_MEMBER_NO_EXTENT;
	for (number = 0; number < m->nr_regions && dnvme_regions_loaded(m); number++) {
		unsigned int start = number * DNVME_MEMBER_REGION_EXTENTS;
		u64 extents = READ_ONCE(m->region[number].unchecked);

		extents &= dnvme_region_extents(m, number);
		count += hweight64(extents);
		for (; extents && *next == DNVME_MEMBER_NO_EXTENT; extents &= extents - 1) {
			unsigned int extent = start + __ffs64(extents);

			if (extent >= first)
				*next = extent;
		}
	}
	return count;
}

/* ---- Life cycle ---------------------------------------------------------- */

void dnvme_regions_resume(struct dnvme_member *m)
{
	queue_work(m->meta_wq, &m->map_work);
	queue_delayed_work(m->meta_wq, &m->tick, HZ);
}

void dnvme_regions_suspend(struct dnvme_member *m)
{
	cancel_delayed_work_sync(&m->tick);
	dnvme_sums_flush(m);
	dnvme_regions_clean(m, 0);
	flush_work(&m->map_work);
}

int dnvme_regions_init(struct dnvme_member *m)
{
	unsigned int i;

	m->nr_groups = DIV_ROUND_UP(m->nr_extents, DNVME_MEMBER_GROUP_EXTENTS);
	m->state = DNVME_MEMBER_LOADING;
	INIT_WORK(&m->map_work, dnvme_regions_map_work);
	INIT_DELAYED_WORK(&m->tick, dnvme_regions_tick);

	i = m->nr_groups * DNVME_MEMBER_GROUP_REGIONS;
	m->region = kvcalloc(i, sizeof(*m->region), GFP_KERNEL | __GFP_NOWARN);
	m->dirty_regions = kvcalloc(BITS_TO_LONGS(i), sizeof(long), GFP_KERNEL);
	m->changed_groups = kvcalloc(BITS_TO_LONGS(m->nr_groups), sizeof(long), GFP_KERNEL);
	if (!m->region || !m->dirty_regions || !m->changed_groups)
		return -ENOMEM;
	m->nr_regions = i;
	for (i = 0; i < m->nr_regions; i++)
		spin_lock_init(&m->region[i].lock);
	return 0;
}

void dnvme_regions_exit(struct dnvme_member *m)
{
	kvfree(m->changed_groups);
	kvfree(m->dirty_regions);
	kvfree(m->region);
}
