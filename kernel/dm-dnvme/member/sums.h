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
 * Take a reference to the table of @block, whose region must be mapped. Returns
 * NULL if there is no memory.
 */
struct dnvme_sums *dnvme_sums_get(struct dnvme_member *m, u64 block, gfp_t gfp);
void dnvme_sums_put(struct dnvme_sums *sums);

static inline bool dnvme_sums_loaded(const struct dnvme_sums *sums)
{
	return smp_load_acquire(&sums->loaded); /* pairs with dnvme_sums_end_read() */
}

/* Read the table if necessary, and call @waiter, possibly at once. */
void dnvme_sums_load(struct dnvme_sums *sums, struct dnvme_sums_waiter *waiter);

/*
 * The state of a block in a loaded table, and the dnvme_crc() of its data. The
 * two are consistent only under the range lock.
 */
static inline u8 dnvme_sums_lookup(const struct dnvme_sums *sums, u64 block, u32 *crc)
{
	unsigned int entry = block % DNVME_TABLE_BLOCKS;
	const struct dnvme_member_sums *sector =
		&sums->table->sector[entry / DNVME_MEMBER_SECTOR_BLOCKS];

	entry %= DNVME_MEMBER_SECTOR_BLOCKS;
	*crc = le32_to_cpu(READ_ONCE(sector->sum[entry])) ^ dnvme_salt(sums->m, block);
	return READ_ONCE(sector->state[entry]);
}

/*
 * Store the checksums of the new blocks of @buffer, which starts at @block, and
 * the state of its other bad blocks. The table is loaded and the range is locked.
 * @waiter is called when the request may complete, possibly at once.
 */
void dnvme_sums_store(struct dnvme_sums *sums, u64 block, const struct dnvme_buffer *buffer,
		      struct dnvme_sums_waiter *waiter);

/* The range lock, for blocks of one table. dnvme_sums_lock() sleeps, and is fair. */
bool dnvme_sums_trylock(struct dnvme_sums *sums, u64 block, unsigned int count);
void dnvme_sums_lock(struct dnvme_sums *sums, u64 block, unsigned int count);
void dnvme_sums_unlock(struct dnvme_sums *sums, u64 block, unsigned int count);

/* Start to write all changed tables. dnvme_sums_flush() also waits for all table I/O. */
void dnvme_sums_save(struct dnvme_member *m);
void dnvme_sums_flush(struct dnvme_member *m);

#endif /* DNVME_MEMBER_SUMS_H */
