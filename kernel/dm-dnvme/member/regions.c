// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bitmap.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "maps.h"
#include "regions.h"
#include "sums.h"

/* A region stays dirty for so many ticks of one second after its last write. */
#define DNVME_IDLE_TICKS 10

/* ---- Writing maps -------------------------------------------------------- */

static void dnvme_region_changed(struct dnvme_member *m, const struct dnvme_region *region)
{
	set_bit(dnvme_region_number(m, region) / DNVME_MEMBER_GROUP_REGIONS, m->changed_groups);
}

void dnvme_region_save_later(struct dnvme_member *m, const struct dnvme_region *region)
{
	dnvme_region_changed(m, region);
	queue_delayed_work(m->meta_wq, &m->tick, HZ);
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
		if (region->marking && !region->has_tables)
			region->tables_since = atomic64_read(&m->generation);
		spin_unlock_irq(&region->lock);
		if (region->marking && !region->has_tables)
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
			if (!region->has_tables)
				region->blank = U64_MAX;
			WRITE_ONCE(region->has_tables, true);
			region->dirty = true;
			region->idle_ticks = 0;
			set_bit(dnvme_region_number(m, region), m->dirty_regions);
		}
		spin_unlock_irq(&region->lock);
	}
}

/*
 * Write the maps of up to DNVME_BATCH_GROUPS changed groups from *@next on. New
 * tables must be durable before a map refers to them. A map that cannot be
 * written is not retried: a task that depends on it gets the error.
 */
static void dnvme_groups_save(struct dnvme_member *m, unsigned int *next)
{
	unsigned int group[DNVME_BATCH_GROUPS], count = 0, i;
	struct dnvme_batch batch;
	blk_status_t status;

	atomic64_inc(&m->generation);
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
		dnvme_map_write(m, &batch, group[i]);
	status = dnvme_batch_wait(&batch) ?: status;

	for (i = 0; i < count; i++)
		dnvme_group_end_marking(m, group[i], status);
	dnvme_member_wake(m);
}

/* ---- Loading ------------------------------------------------------------- */

static void dnvme_regions_load(struct dnvme_member *m)
{
	blk_status_t status = dnvme_maps_load(m);

	if (!status && m->is_sparse)
		bitmap_fill(m->idle_regions, m->nr_regions);
	/* Publishes the regions to dnvme_regions_loaded(). */
	smp_store_release(&m->state, status ? DNVME_MEMBER_FAILED : DNVME_MEMBER_LOADED);
	/* Publishes the state to dnvme_regions_wait(). */
	smp_store_release(&m->load_attempts, m->load_attempts + 1);
	dnvme_member_wake(m);
	if (!status && m->is_sparse)
		queue_delayed_work(m->io_wq, &m->space_work, 0);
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

/* Wait for a write of the map with the dirty mark. Drops the lock meanwhile. */
static blk_status_t dnvme_region_mark(struct dnvme_member *m, struct dnvme_region *region)
	__must_hold(&region->lock)
{
	region->wanted = true;
	dnvme_region_changed(m, region);
	queue_work(m->meta_wq, &m->map_work);
	spin_unlock_irq(&region->lock);
	wait_event_idle(m->wait, !READ_ONCE(region->wanted));
	queue_delayed_work(m->meta_wq, &m->tick, HZ);
	spin_lock_irq(&region->lock);
	return region->error;
}

blk_status_t dnvme_region_begin_write(struct dnvme_member *m, struct dnvme_region *region)
{
	blk_status_t status = BLK_STS_OK;

	spin_lock_irq(&region->lock);
	while (!status && !dnvme_region_admit(region))
		status = dnvme_region_mark(m, region);
	spin_unlock_irq(&region->lock);
	return status;
}

/* A write of the map that is in flight may lack the changes of the caller. */
blk_status_t dnvme_region_save(struct dnvme_member *m, struct dnvme_region *region)
{
	blk_status_t status;

	spin_lock_irq(&region->lock);
	if (region->marking)
		dnvme_region_mark(m, region);
	status = dnvme_region_mark(m, region);
	spin_unlock_irq(&region->lock);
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
			if (!region->is_examined)
				set_bit(number, m->idle_regions);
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
	if (m->is_sparse && !bitmap_empty(m->idle_regions, m->nr_regions))
		queue_delayed_work(m->io_wq, &m->space_work, 0);
	if (!bitmap_empty(m->dirty_regions, m->nr_regions))
		queue_delayed_work(m->meta_wq, &m->tick, HZ);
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

	m->nr_groups = dnvme_groups_for(m->nr_slots);
	m->state = DNVME_MEMBER_LOADING;
	INIT_WORK(&m->map_work, dnvme_regions_map_work);
	INIT_DELAYED_WORK(&m->tick, dnvme_regions_tick);

	i = m->nr_groups * DNVME_MEMBER_GROUP_REGIONS;
	m->region = kvcalloc(i, sizeof(*m->region), GFP_KERNEL | __GFP_NOWARN);
	m->dirty_regions = kvcalloc(BITS_TO_LONGS(i), sizeof(long), GFP_KERNEL);
	m->idle_regions = kvcalloc(BITS_TO_LONGS(i), sizeof(long), GFP_KERNEL);
	m->changed_groups = kvcalloc(BITS_TO_LONGS(m->nr_groups), sizeof(long), GFP_KERNEL);
	if (!m->region || !m->dirty_regions || !m->idle_regions || !m->changed_groups)
		return -ENOMEM;
	m->nr_regions = i;
	for (i = 0; i < m->nr_regions; i++)
		spin_lock_init(&m->region[i].lock);
	return 0;
}

void dnvme_regions_exit(struct dnvme_member *m)
{
	kvfree(m->changed_groups);
	kvfree(m->idle_regions);
	kvfree(m->dirty_regions);
	kvfree(m->region);
}
