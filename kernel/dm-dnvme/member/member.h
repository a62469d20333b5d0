/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Data structures and geometry of the target dnvme-member.
 *
 * A block, a piece and an extent are numbers in the address space of the member.
 * A place, a cell and a slot are the numbers of the same units on its disk.
 *
 * Order of the spinlocks: the lock of the cache (sums.c), dnvme_region->lock,
 * dnvme_member->lock. All three are taken in interrupt context.
 *
 * Order of the resources that a task can wait for: a buffer, the space lock
 * (space.h), a dirty mark, a table, and one range lock.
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
#define DNVME_PIECE_BLOCKS (DNVME_MEMBER_PIECE / DNVME_MEMBER_BLOCK)
#define DNVME_TABLE_BLOCKS (DNVME_MEMBER_TABLE_SECTORS * DNVME_MEMBER_SECTOR_BLOCKS)
#define DNVME_REGION_BLOCKS (DNVME_MEMBER_REGION_EXTENTS * DNVME_MEMBER_EXTENT_BLOCKS)
#define DNVME_REGION_TABLES DNVME_MEMBER_REGION_TABLES
static_assert(DNVME_REGION_TABLES * DNVME_TABLE_BLOCKS == DNVME_REGION_BLOCKS);

struct dnvme_sums;

/* 64 slots. */
struct dnvme_region {
	spinlock_t lock;	/* protects all fields, and the tables of the region */
	bool has_tables;	/* never reset, and also read without @lock */
	bool dirty;		/* the dirty mark is durable, so writes may start */
	bool wanted;		/* a task waits for the map and its dirty mark */
	bool marking;		/* they are being written */
	blk_status_t error;	/* of the last attempt to write them */
	bool is_examined;	/* shrink.c has searched it since its last allocation or zeroing */
	u8 idle_ticks;		/* since the last write */
	unsigned int writers;	/* writes in flight */
	unsigned int unsaved;	/* tables that differ from the disk */
	u64 tables_since;	/* the generation of its first tables; constant once it has them */
	u64 full;		/* slots that are known to hold no unwritten piece */
	u64 blank;		/* of the free slots, those whose blocks are all unwritten */
	struct dnvme_sums *sums[DNVME_REGION_TABLES];	/* NULL: not cached */
	u32 sequence[DNVME_REGION_TABLES];	/* of the last completed write; 0: unknown */
	/* As dnvme_member_region->extent. A change also needs the space lock. */
	u32 owner[DNVME_MEMBER_REGION_EXTENTS];
};

struct dnvme_member {
	/* Constant after the constructor. */
	struct dm_target *ti;
	struct dm_dev *dev;
	sector_t offset;
	uuid_t uuid;
	u32 seed;			/* of all checksums */
	u32 zero_crc;			/* dnvme_crc() of a block of zeroes */
	bool may_format;
	bool is_sparse;
	unsigned int nr_extents;
	unsigned int nr_slots;
	unsigned int limit;		/* only the slots below it are allocated */
	u64 growths;			/* the header must not have a higher number */
	unsigned int nr_regions;
	unsigned int nr_groups;
	struct dnvme_region *region;
	/* Work on @io_wq waits for work on @meta_wq, which waits only for the disk. */
	struct workqueue_struct *io_wq;
	struct workqueue_struct *meta_wq;

	/* Written only by @map_work. */
	char state;			/* DNVME_MEMBER_LOADING, _LOADED or _FAILED */
	bool has_lost_maps;		/* constant once the member is loaded */
	unsigned int load_attempts;

	atomic64_t generation;

	/* Changed while the member is loaded, and later under the space lock. */
	u32 features;			/* these three are as in the header */
	unsigned int formatted_groups;
	unsigned int span;
	struct xarray extents;		/* see directory.c for these three */
	struct xarray pieces;
	struct xarray cells;
	unsigned long *free_slots;	/* below @limit */
	unsigned long *open_slots;	/* below @limit, packed, and with a free cell */
	unsigned int used_slots;
	unsigned int needed_slots;	/* the later ones are free, and have been discarded */
	unsigned int top;		/* the slots from here on are free */
	unsigned int next_idle;		/* where the search in @idle_regions continues */
	unsigned int next_region;	/* where the search for unwritten pieces continues */
	unsigned int unsaved_slot;	/* plus 1; no write may start until its maps are saved */

	/* Bitmaps that are changed atomically. */
	unsigned long *dirty_regions;
	unsigned long *changed_groups;	/* whose map must be written */
	unsigned long *idle_regions;	/* that @space_work has yet to examine */
	unsigned long space_lock;	/* bit 0 */
	bool is_suspended;		/* @space_work must not run */

	spinlock_t lock;		/* protects the next six, and the unchecked bits */
	struct list_head lazy;		/* changed tables that wait for the next tick */
	struct list_head due;		/* changed tables that @table_work writes */
	unsigned int nr_lazy;		/* never too low */
	unsigned int table_ios;		/* reads and writes of tables in flight */
	unsigned int nr_unchecked;	/* extents; also read without the lock */
	unsigned int failed_writes;	/* also read without the lock */

	struct mutex substitutes_lock;	/* protects the next three */
	struct xarray substitutes;	/* the data, by block number */
	unsigned int nr_substitutes;
	unsigned long substitutes_expire;	/* in jiffies */

	wait_queue_head_t wait;		/* for every condition of the slow path */
	struct work_struct map_work;
	struct work_struct table_work;
	struct delayed_work tick;
	struct delayed_work space_work;	/* on @io_wq */

	/* Statistics since the table was loaded. */
	atomic64_t table_reads;
	atomic64_t table_writes;
	atomic64_t failed_reads;
	atomic64_t repaired;
	atomic64_t damaged_metadata;
};

/* Also the slot of a place. */
static inline unsigned int dnvme_block_extent(u64 block)
{
	return block / DNVME_MEMBER_EXTENT_BLOCKS;
}

/* The first block of an extent, or the first place of a slot. */
static inline u64 dnvme_extent_block(unsigned int extent)
{
	return (u64)extent * DNVME_MEMBER_EXTENT_BLOCKS;
}

static inline struct dnvme_region *dnvme_slot_region(const struct dnvme_member *m,
						     unsigned int slot)
{
	return &m->region[slot / DNVME_MEMBER_REGION_EXTENTS];
}

static inline struct dnvme_region *dnvme_place_region(const struct dnvme_member *m, u64 place)
{
	return dnvme_slot_region(m, dnvme_block_extent(place));
}

/* The bit of @slot in the masks of its region. */
static inline u64 dnvme_slot_bit(unsigned int slot)
{
	return BIT_ULL(slot % DNVME_MEMBER_REGION_EXTENTS);
}

static inline unsigned int dnvme_groups_for(unsigned int slots)
{
	return DIV_ROUND_UP(slots, DNVME_MEMBER_GROUP_EXTENTS);
}

/* The sectors that @slots occupy, with their metadata. */
static inline sector_t dnvme_sectors_for(unsigned int slots)
{
	return ((sector_t)slots + dnvme_groups_for(slots)) * DNVME_EXTENT_SECTORS;
}

/* The following positions are in sectors, relative to dnvme_member->offset. */

static inline sector_t dnvme_metadata_position(unsigned int group, unsigned int block)
{
	return (sector_t)group * (DNVME_MEMBER_GROUP_EXTENTS + 1) * DNVME_EXTENT_SECTORS +
	       block * DNVME_BLOCK_SECTORS;
}

static inline sector_t dnvme_data_position(u64 place)
{
	unsigned int group = dnvme_block_extent(place) / DNVME_MEMBER_GROUP_EXTENTS;

	return place * DNVME_BLOCK_SECTORS + (sector_t)(group + 1) * DNVME_EXTENT_SECTORS;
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
