/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The cache of checksum tables, which all members share, and the range lock.
 *
 * A new checksum of a block that was written before is saved within about a
 * second. A change of a block's state is saved before the write completes.
 */
#ifndef DNVME_MEMBER_SUMS_H
#define DNVME_MEMBER_SUMS_H

#include "blocks.h"

/* @done is called once, in any context and without a lock. */
struct dnvme_sums_waiter {
	struct list_head link;
	void (*done)(struct dnvme_sums_waiter *waiter, blk_status_t status);
};

/* One table. @region->lock protects the fields from @refs on, and changes of *@table. */
struct dnvme_sums {
	struct list_head cache_link;	/* under the lock of the cache */
	struct list_head save_link;	/* in m->lazy or m->due, under m->lock */

	/* Constant while the table is cached. */
	struct dnvme_member *m;
	struct dnvme_region *region;
	unsigned int number;
	struct dnvme_member_table *table;

	unsigned int refs;
	u32 sequence;			/* the highest one that the disk may have */
	bool loaded;			/* also read without the lock */
	bool reading;
	bool writing;
	bool changed;			/* since the last write began */
	bool urgent;			/* such a change concerns a state */
	bool failed;			/* the last write has failed */
	bool recent;			/* used again since the cache last considered it */
	struct list_head waiters;	/* for the read, or for the next write */
	struct list_head savers;	/* for the write in flight */
	struct list_head lockers;	/* tasks that wait for a range, in order */
	DECLARE_BITMAP(locked, DNVME_TABLE_BLOCKS);
	struct bio bio;
	struct bio_vec vec;
	struct work_struct probe_work;	/* after a read has failed */
};

/* Add the share of a member to the limit of the cache, or remove it and its tables. */
void dnvme_sums_add_member(struct dnvme_member *m);
void dnvme_sums_remove_member(struct dnvme_member *m);

/*
 * Take a reference to the table of @place, whose region must have tables. Returns
 * NULL if there is no memory.
 */
struct dnvme_sums *dnvme_sums_get(struct dnvme_member *m, u64 place, gfp_t gfp);
void dnvme_sums_put(struct dnvme_sums *sums);

static inline bool dnvme_sums_loaded(const struct dnvme_sums *sums)
{
	return smp_load_acquire(&sums->loaded); /* pairs with dnvme_sums_end_read() */
}

/* Read the table if necessary, and call @waiter, possibly at once. */
void dnvme_sums_load(struct dnvme_sums *sums, struct dnvme_sums_waiter *waiter);

/*
 * The state of a place in a loaded table, and its stored checksum. The two are
 * consistent only under the range lock.
 */
static inline u8 dnvme_sums_lookup(const struct dnvme_sums *sums, u64 place, u32 *sum)
{
	unsigned int entry = place % DNVME_TABLE_BLOCKS;
	const struct dnvme_member_sums *sector =
		&sums->table->sector[entry / DNVME_MEMBER_SECTOR_BLOCKS];

	entry %= DNVME_MEMBER_SECTOR_BLOCKS;
	*sum = le32_to_cpu(READ_ONCE(sector->sum[entry]));
	return READ_ONCE(sector->state[entry]);
}

/* Whether the disk has the states of a range that the caller has locked. */
static inline bool dnvme_sums_are_durable(const struct dnvme_sums *sums)
{
	return !READ_ONCE(sums->failed);
}

/*
 * Store the checksums and states of the new ones of @count blocks, and the state
 * of the other bad ones. The first of them has the number @first and is at @place.
 * The table is loaded, and nothing else changes the range. @waiter is called when
 * the request may complete, possibly at once.
 */
void dnvme_sums_store(struct dnvme_sums *sums, u64 place, u64 first,
		      const struct dnvme_block *block, unsigned int count,
		      struct dnvme_sums_waiter *waiter);
/* The same for places that get a @state without a checksum. */
void dnvme_sums_reset(struct dnvme_sums *sums, u64 place, unsigned int count, u8 state,
		      struct dnvme_sums_waiter *waiter);

/* The range lock, for places of one table. dnvme_sums_lock() sleeps, and is fair. */
bool dnvme_sums_trylock(struct dnvme_sums *sums, u64 place, unsigned int count);
void dnvme_sums_lock(struct dnvme_sums *sums, u64 place, unsigned int count);
void dnvme_sums_unlock(struct dnvme_sums *sums, u64 place, unsigned int count);

/* Start to write all changed tables. dnvme_sums_flush() also waits for all table I/O. */
void dnvme_sums_save(struct dnvme_member *m);
void dnvme_sums_flush(struct dnvme_member *m);

#endif /* DNVME_MEMBER_SUMS_H */
