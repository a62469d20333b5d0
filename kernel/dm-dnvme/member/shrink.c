// SPDX-License-Identifier: GPL-2.0-only

#include <linux/sched/mm.h>

#include "shrink.h"
#include "space.h"

/* A step that has failed, or has found no room, is repeated after this time. */
#define DNVME_SHRINK_RETRY (10 * HZ)

/* One step discards so many slots. */
#define DNVME_DISCARD_SLOTS 256U

/* A region that has become dirty again is examined when it is idle the next time. */
static blk_status_t dnvme_shrink_examine(struct dnvme_member *m, unsigned int number)
{
	struct dnvme_region *region = &m->region[number];
	bool is_idle;

	spin_lock_irq(&region->lock);
	clear_bit(number, m->idle_regions);
	is_idle = !region->dirty;
	region->is_examined = is_idle;
	spin_unlock_irq(&region->lock);
	m->next_idle = number + 1;
	return is_idle ? dnvme_space_collect_region(m, number) : BLK_STS_OK;
}

/* The header must say that the space is free before the space changes. */
static blk_status_t dnvme_shrink_discard(struct dnvme_member *m)
{
	unsigned int slots = m->needed_slots - min(m->needed_slots - m->limit, DNVME_DISCARD_SLOTS);
	sector_t start = dnvme_sectors_for(slots);

	if (m->needed_slots == m->nr_slots) {
		blk_status_t status;

		WRITE_ONCE(m->span, m->limit);
		WRITE_ONCE(m->formatted_groups, dnvme_groups_for(m->limit));
		status = dnvme_region_save(m, m->region);
		if (status)
			return status;
	}
	/* A discard is only a hint, so its errors do not matter. */
	if (bdev_max_discard_sectors(m->dev->bdev))
		blkdev_issue_discard(m->dev->bdev, m->offset + start,
				     dnvme_sectors_for(m->needed_slots) - start, GFP_NOIO);
	WRITE_ONCE(m->needed_slots, slots);
	if (slots == m->limit)
		dm_table_event(m->ti->table);
	return BLK_STS_OK;
}

/* One pass over the idle regions comes first, because free slots keep the moved extents whole. */
static blk_status_t dnvme_shrink_step(struct dnvme_member *m, struct dnvme_block *block)
{
	unsigned int idle = find_next_bit(m->idle_regions, m->nr_regions, m->next_idle);

	if (idle < m->nr_regions)
		return dnvme_shrink_examine(m, idle);
	while (m->top > m->limit && !dnvme_slot_owner(m, m->top - 1))
		m->top--;
	if (m->top > m->limit)
		return dnvme_space_vacate(m, m->top - 1, block);
	if (m->needed_slots > m->limit)
		return dnvme_shrink_discard(m);
	m->next_idle = 0;
	return BLK_STS_OK;
}

/* Each step is followed by a pause of the same length. */
static void dnvme_shrink_work(struct work_struct *work)
{
	struct dnvme_member *m = container_of(work, struct dnvme_member, space_work.work);
	unsigned long start = jiffies;
	struct dnvme_buffer buffer;
	blk_status_t status;
	unsigned int noio;

	if (READ_ONCE(m->is_suspended) || !dnvme_regions_loaded(m) || m->has_lost_maps)
		return;
	noio = memalloc_noio_save();
	dnvme_buffer_alloc(&buffer, m->top > m->limit ? DNVME_MEMBER_EXTENT_BLOCKS : 1);
	status = dnvme_space_lock(m) ?: dnvme_shrink_step(m, buffer.block);
	dnvme_space_unlock(m);
	dnvme_buffer_free(&buffer);
	memalloc_noio_restore(noio);
	if (m->needed_slots > m->limit || !bitmap_empty(m->idle_regions, m->nr_regions))
		queue_delayed_work(m->io_wq, &m->space_work,
				   status ? DNVME_SHRINK_RETRY : jiffies - start);
}

void dnvme_shrink_init(struct dnvme_member *m)
{
	m->top = m->nr_slots;
	m->needed_slots = m->nr_slots;
	INIT_DELAYED_WORK(&m->space_work, dnvme_shrink_work);
}

void dnvme_shrink_resume(struct dnvme_member *m)
{
	WRITE_ONCE(m->is_suspended, false);
	if (m->is_sparse)
		queue_delayed_work(m->io_wq, &m->space_work, 0);
}

void dnvme_shrink_suspend(struct dnvme_member *m)
{
	WRITE_ONCE(m->is_suspended, true);
	cancel_delayed_work_sync(&m->space_work);
}
