/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Data structures and geometry of the target dnvme-member.
 *
 * Lock order: the lock of the cache (sums.c), dnvme_region->lock, dnvme_member->lock.
 * All three are taken in interrupt context.
 */
#ifndef DNVME_MEMBER_H
#define DNVME_MEMBER_H

#include <linux/dm-dnvme-member.h>
#include <linux/mutex.h>
#include <linux/uuid.h>
#include <linux/xarray.h>

#include "../dnvme.h"

#define DNVME_BLOCK_SECTORS (DNVME_MEMBER_BLOCK >> SECTOR_SHIFT)
#define DNVME_EXTENT_SECTORS (DNVME_MEMBER_EXTENT >> SECTOR_SHIFT)
#define DNVME_TABLE_BLOCKS (DNVME_MEMBER_TABLE_SECTORS * DNVME_MEMBER_SECTOR_BLOCKS)
#define DNVME_REGION_BLOCKS (DNVME_MEMBER_REGION_EXTENTS * DNVME_MEMBER_EXTENT_BLOCKS)
#define DNVME_REGION_TABLES DNVME_MEMBER_REGION_TABLES
static_assert(DNVME_REGION_TABLES * DNVME_TABLE_BLOCKS == DNVME_REGION_BLOCKS);

struct dnvme_sums;

/* 64 MiB of a member. */
struct dnvme_region {
	spinlock_t lock;	/* protects all fields, and the tables of the region */
	bool mapped;		/* has tables; never reset, and also read without @lock */
	bool dirty;		/* the dirty mark is durable, so writes may start */
	bool wanted;		/* a write waits for the dirty mark */
	bool marking;		/* the dirty mark is being written */
	blk_status_t error;	/* of the last attempt to write the dirty mark */
	u8 idle_ticks;		/* since the last write */
	unsigned int writers;	/* writes in flight */
	unsigned int unsaved;	/* tables that differ from the disk */
	u64 unchecked;		/* extents whose checksums may be outdated */
	struct dnvme_sums *sums[DNVME_REGION_TABLES];	/* NULL: not cached */
	u32 sequence[DNVME_REGION_TABLES];	/* of the last completed write; 0: unknown */
};

struct dnvme_member {
	/* Constant after the constructor. */
	struct dm_target *ti;
	struct dm_dev *dev;
	sector_t offset;
	uuid_t uuid;
	u32 seed;			/* of all checksums */
	bool may_format;
	unsigned int nr_extents;
	unsigned int nr_regions;
	unsigned int nr_groups;
	struct dnvme_region *region;
	/* Work on @io_wq waits for work on @meta_wq, which waits only for the disk. */
	struct workqueue_struct *io_wq;
	struct workqueue_struct *meta_wq;

	/* Written only by @map_work. */
	char state;			/* DNVME_MEMBER_LOADING, _LOADED or _FAILED */
	unsigned int load_attempts;
	unsigned int formatted_groups;
	u64 generation;

	/* Bitmaps that are changed atomically. */
	unsigned long *dirty_regions;
	unsigned long *changed_groups;	/* whose map must be written */

	spinlock_t lock;		/* protects the next four */
	struct list_head lazy;		/* changed tables that wait for the next tick */
	struct list_head due;		/* changed tables that @table_work writes */
	unsigned int nr_lazy;		/* never too low */
	unsigned int table_ios;		/* reads and writes of tables in flight */

	struct mutex substitutes_lock;	/* protects the next three */
	struct xarray substitutes;	/* the data, by block number */
	unsigned int nr_substitutes;
	unsigned long substitutes_expire;	/* in jiffies */

	wait_queue_head_t wait;		/* for every condition of the slow path */
	struct work_struct map_work;
	struct work_struct table_work;
	struct delayed_work tick;

	/* Statistics since the table was loaded. */
	atomic64_t table_reads;
	atomic64_t table_writes;
	atomic64_t failed_reads;
	atomic64_t repaired;
	atomic64_t damaged_metadata;
};

static inline unsigned int dnvme_block_extent(u64 block)
{
	return block / DNVME_MEMBER_EXTENT_BLOCKS;
}

static inline struct dnvme_region *dnvme_block_region(const struct dnvme_member *m, u64 block)
{
	return &m->region[block / DNVME_REGION_BLOCKS];
}

/* The bit of the extent of @block in dnvme_region->unchecked. */
static inline u64 dnvme_extent_bit(u64 block)
{
	return BIT_ULL(dnvme_block_extent(block) % DNVME_MEMBER_REGION_EXTENTS);
}

/* The following positions are in sectors, relative to dnvme_member->offset. */

static inline sector_t dnvme_metadata_position(unsigned int group, unsigned int block)
{
	return (sector_t)group * (DNVME_MEMBER_GROUP_EXTENTS + 1) * DNVME_EXTENT_SECTORS +
	       block * DNVME_BLOCK_SECTORS;
}

static inline sector_t dnvme_data_position(u64 block)
{
	unsigned int group = dnvme_block_extent(block) / DNVME_MEMBER_GROUP_EXTENTS;

	return block * DNVME_BLOCK_SECTORS + (sector_t)(group + 1) * DNVME_EXTENT_SECTORS;
}

/* @table counts the tables of the whole member. */
static inline sector_t dnvme_table_position(unsigned int table)
{
	const unsigned int per_group = DNVME_MEMBER_GROUP_REGIONS * DNVME_REGION_TABLES;

	return dnvme_metadata_position(table / per_group,
				       DNVME_MEMBER_FIRST_TABLE + table % per_group);
}

static inline const char *dnvme_member_name(const struct dnvme_member *m)
{
	return dm_table_device_name(m->ti->table);
}

/* Call this after changing a condition for which the slow path may wait. */
static inline void dnvme_member_wake(struct dnvme_member *m)
{
	if (wq_has_sleeper(&m->wait))
		wake_up_all(&m->wait);
}

#endif /* DNVME_MEMBER_H */
