// SPDX-License-Identifier: GPL-2.0-only

#include <linux/module.h>
#include <linux/sizes.h>
#include <linux/slab.h>

#include "../break.h"
#include "sums.h"

/* The memory of a cached table, with the slack of its slab. */
#define DNVME_SUMS_BYTES (DNVME_MEMBER_BLOCK + 512)
static_assert(sizeof(struct dnvme_sums) <= 512);

/* By default, one table is cached for so many extents. That is 112 MiB for each TiB. */
#define DNVME_EXTENTS_PER_CACHED_TABLE 41
#define DNVME_CACHED_TABLES_MIN 512

/* So many tables are considered for reuse before a new one is allocated. */
#define DNVME_EVICTION_TRIES 32

static unsigned int checksum_cache_mib;
module_param(checksum_cache_mib, uint, 0644);
MODULE_PARM_DESC(checksum_cache_mib,
		 "size of the checksum cache of all members in MiB (default: 0, by their size)");

static DEFINE_SPINLOCK(dnvme_cache_lock);	/* protects the next three */
static LIST_HEAD(dnvme_cache);			/* the next candidate for reuse is first */
static unsigned long dnvme_cached_tables;	/* also read without the lock */
static unsigned long dnvme_cached_extents;	/* of all members; also read without the lock */

static unsigned long dnvme_cache_limit(void)
{
	unsigned int mib = READ_ONCE(checksum_cache_mib);

	if (mib)
		return (unsigned long)mib * SZ_1M / DNVME_SUMS_BYTES;
	return max_t(unsigned long, DNVME_CACHED_TABLES_MIN,
		     READ_ONCE(dnvme_cached_extents) / DNVME_EXTENTS_PER_CACHED_TABLE);
}

/* Changed tables cannot be reused, so writes must wait for theirs when there are too many. */
static bool dnvme_cache_is_overfull(void)
{
	unsigned long limit = dnvme_cache_limit();

	return READ_ONCE(dnvme_cached_tables) > limit + limit / 16;
}

/* ---- Lookup and eviction ------------------------------------------------- */

static struct dnvme_sums **dnvme_sums_slot(struct dnvme_region *region, unsigned int number)
{
	return &region->sums[number % DNVME_REGION_TABLES];
}

static void dnvme_sums_free(struct dnvme_sums *sums)
{
	if (sums)
		dnvme_block_free(sums->table);
	kfree(sums);
}

static void dnvme_sums_uncache(struct dnvme_sums *sums)
{
	lockdep_assert_held(&dnvme_cache_lock);
	*dnvme_sums_slot(sums->region, sums->number) = NULL;
	list_del(&sums->cache_link);
	WRITE_ONCE(dnvme_cached_tables, dnvme_cached_tables - 1);
}

/* Remove an unused table from the cache and return it. A recently used one gets another round. */
static struct dnvme_sums *dnvme_sums_evict(void)
{
	unsigned int tries;

	lockdep_assert_held(&dnvme_cache_lock);
	for (tries = 0; tries < DNVME_EVICTION_TRIES && !list_empty(&dnvme_cache); tries++) {
		struct dnvme_sums *sums = list_first_entry(&dnvme_cache, struct dnvme_sums,
							   cache_link);
		bool is_unused;

		spin_lock(&sums->region->lock);
		is_unused = !sums->refs && !sums->changed && !sums->writing && !sums->recent;
		sums->recent = false;
		if (is_unused)
			dnvme_sums_uncache(sums);
		spin_unlock(&sums->region->lock);
		if (is_unused)
			return sums;
		list_move_tail(&sums->cache_link, &dnvme_cache);
	}
	return NULL;
}

/* If more than @limit tables are cached, evict one for reuse, and free another. */
static struct dnvme_sums *dnvme_sums_reuse(unsigned long limit)
{
	struct dnvme_sums *sums = NULL, *surplus = NULL;
	unsigned long flags;

	spin_lock_irqsave(&dnvme_cache_lock, flags);
	if (dnvme_cached_tables >= limit)
		sums = dnvme_sums_evict();
	if (sums && dnvme_cached_tables >= limit)
		surplus = dnvme_sums_evict();
	spin_unlock_irqrestore(&dnvme_cache_lock, flags);
	dnvme_sums_free(surplus);
	return sums;
}

static struct dnvme_sums *dnvme_sums_alloc(gfp_t gfp)
{
	struct dnvme_sums *sums = dnvme_sums_reuse(dnvme_cache_limit());

	if (sums)
		return sums;
	sums = kmalloc(sizeof(*sums), gfp | __GFP_NOWARN);
	if (sums) {
		sums->table = dnvme_block_alloc(gfp);
		if (sums->table)
			return sums;
		kfree(sums);
	}
	return dnvme_sums_reuse(0);
}

static noinline struct dnvme_sums *dnvme_sums_insert(struct dnvme_member *m, u64 place, gfp_t gfp)
{
	struct dnvme_sums *sums, *new = dnvme_sums_alloc(gfp);
	struct dnvme_region *region = dnvme_place_region(m, place);
	unsigned int number = place / DNVME_TABLE_BLOCKS;
	unsigned long flags;

	if (!new)
		return NULL;
	*new = (struct dnvme_sums){
		.m = m, .region = region, .number = number, .table = new->table
	};
	INIT_LIST_HEAD(&new->save_link);
	INIT_LIST_HEAD(&new->waiters);
	INIT_LIST_HEAD(&new->savers);
	INIT_LIST_HEAD(&new->lockers);

	spin_lock_irqsave(&dnvme_cache_lock, flags);
	spin_lock(&region->lock);
	sums = *dnvme_sums_slot(region, number);
	if (!sums) {
		swap(sums, new);
		*dnvme_sums_slot(region, number) = sums;
		list_add_tail(&sums->cache_link, &dnvme_cache);
		WRITE_ONCE(dnvme_cached_tables, dnvme_cached_tables + 1);
	}
	sums->refs++;
	spin_unlock(&region->lock);
	spin_unlock_irqrestore(&dnvme_cache_lock, flags);
	dnvme_sums_free(new);
	return sums;
}

struct dnvme_sums *dnvme_sums_get(struct dnvme_member *m, u64 place, gfp_t gfp)
{
	struct dnvme_region *region = dnvme_place_region(m, place);
	struct dnvme_sums *sums;
	unsigned long flags;

	spin_lock_irqsave(&region->lock, flags);
	sums = *dnvme_sums_slot(region, place / DNVME_TABLE_BLOCKS);
	if (likely(sums)) {
		sums->refs++;
		sums->recent = true;
	}
	spin_unlock_irqrestore(&region->lock, flags);
	return sums ?: dnvme_sums_insert(m, place, gfp);
}

void dnvme_sums_put(struct dnvme_sums *sums)
{
	struct dnvme_region *region = sums->region;
	unsigned long flags;

	spin_lock_irqsave(&region->lock, flags);
	sums->refs--;
	spin_unlock_irqrestore(&region->lock, flags);
}

/* ---- Table I/O ----------------------------------------------------------- */

static void dnvme_sums_submit(struct dnvme_sums *sums, blk_opf_t opf, void *data,
			      bio_end_io_t *end_io)
{
	struct dnvme_member *m = sums->m;
	unsigned long flags;

	spin_lock_irqsave(&m->lock, flags);
	m->table_ios++;
	spin_unlock_irqrestore(&m->lock, flags);
	atomic64_inc(op_is_write(opf) ? &m->table_writes : &m->table_reads);

	bio_init(&sums->bio, m->dev->bdev, &sums->vec, 1, opf);
	sums->bio.bi_iter.bi_sector = m->offset + dnvme_table_position(sums->number);
	sums->bio.bi_end_io = end_io;
	dnvme_bio_add_block(&sums->bio, data);
	submit_bio_noacct(&sums->bio);
}

/* The member may be destroyed as soon as its lock is released. */
static void dnvme_sums_end_io(struct dnvme_member *m, struct list_head *waiters,
			      blk_status_t status)
{
	struct dnvme_sums_waiter *waiter, *next;
	unsigned long flags;

	list_for_each_entry_safe(waiter, next, waiters, link)
		waiter->done(waiter, status);
	spin_lock_irqsave(&m->lock, flags);
	if (!--m->table_ios)
		dnvme_member_wake(m);
	spin_unlock_irqrestore(&m->lock, flags);
}

static u32 *dnvme_sums_saved_sequence(const struct dnvme_sums *sums)
{
	return &sums->region->sequence[sums->number % DNVME_REGION_TABLES];
}

static bool dnvme_sequence_precedes(u32 sequence, u32 other)
{
	return other && (s32)(sequence - other) < 0;
}

/*
 * The blocks of a damaged sector are lost, and so are those of an outdated one,
 * whose write the disk has dropped. That is saved only if the table changes.
 * A table that is being read is not being written, so no lock is needed.
 */
static void dnvme_sums_verify(struct dnvme_sums *sums, bool was_read)
{
	sector_t position = dnvme_table_position(sums->number);
	u32 saved = *dnvme_sums_saved_sequence(sums);
	unsigned int i;

	sums->sequence = saved;
	for (i = 0; i < DNVME_MEMBER_TABLE_SECTORS; i++) {
		struct dnvme_member_sums *sector = &sums->table->sector[i];
		u32 sequence = le32_to_cpu(sector->sequence);

		if (was_read && dnvme_sector_is_sealed(sums->m, sector, position + i) &&
		    le64_to_cpu(sector->seal.generation) >= sums->region->tables_since &&
		    (!dnvme_sequence_precedes(sequence, saved) || dnvme_break_sequence())) {
			if (!dnvme_sequence_precedes(sequence, sums->sequence))
				sums->sequence = sequence;
			continue;
		}
		memset(sector, 0, sizeof(*sector));
		memset(sector->state, DNVME_MEMBER_STATE_LOST, sizeof(sector->state));
		atomic64_inc(&sums->m->damaged_metadata);
	}
}

static void dnvme_sums_end_read(struct dnvme_sums *sums, bool is_block_error)
{
	blk_status_t status = sums->bio.bi_status;
	unsigned long flags;
	LIST_HEAD(waiters);

	bio_uninit(&sums->bio);
	if (!status || is_block_error) {
		dnvme_sums_verify(sums, !status);
		status = BLK_STS_OK;
	}
	spin_lock_irqsave(&sums->region->lock, flags);
	sums->reading = false;
	smp_store_release(&sums->loaded, !status); /* pairs with dnvme_sums_loaded() */
	list_splice_init(&sums->waiters, &waiters);
	spin_unlock_irqrestore(&sums->region->lock, flags);
	dnvme_sums_end_io(sums->m, &waiters, status);
}

static void dnvme_sums_probe_work(struct work_struct *work)
{
	struct dnvme_sums *sums = container_of(work, struct dnvme_sums, probe_work);

	dnvme_sums_end_read(sums, dnvme_is_block_error(sums->m, sums->bio.bi_status,
						       dnvme_table_position(sums->number),
						       sums->table));
}

static void dnvme_sums_read_endio(struct bio *bio)
{
	struct dnvme_sums *sums = container_of(bio, struct dnvme_sums, bio);

	if (likely(!bio->bi_status)) {
		dnvme_sums_end_read(sums, false);
		return;
	}
	INIT_WORK(&sums->probe_work, dnvme_sums_probe_work);
	queue_work(sums->m->meta_wq, &sums->probe_work);
}

void dnvme_sums_load(struct dnvme_sums *sums, struct dnvme_sums_waiter *waiter)
{
	bool loaded, starts = false;
	unsigned long flags;

	spin_lock_irqsave(&sums->region->lock, flags);
	loaded = sums->loaded;
	if (!loaded) {
		list_add_tail(&waiter->link, &sums->waiters);
		starts = !sums->reading;
		sums->reading = true;
	}
	spin_unlock_irqrestore(&sums->region->lock, flags);
	if (starts)
		dnvme_sums_submit(sums, REQ_OP_READ | REQ_META, sums->table, dnvme_sums_read_endio);
	else if (loaded)
		waiter->done(waiter, BLK_STS_OK);
}

static void dnvme_sums_make_due(struct dnvme_member *m)
{
	lockdep_assert_held(&m->lock);
	list_splice_tail_init(&m->lazy, &m->due);
	m->nr_lazy = 0;
	if (!list_empty(&m->due))
		queue_work(m->meta_wq, &m->table_work);
}

/* Queue a changed table that is not being written. */
static void dnvme_sums_queue(struct dnvme_sums *sums)
{
	struct dnvme_member *m = sums->m;

	lockdep_assert_held(&sums->region->lock);
	spin_lock(&m->lock);
	if (!list_empty(&sums->waiters)) {
		list_move_tail(&sums->save_link, &m->due);
		queue_work(m->meta_wq, &m->table_work);
	} else {
		list_add_tail(&sums->save_link, &m->lazy);
		m->nr_lazy++;
	}
	spin_unlock(&m->lock);
}

/*
 * After an error, the table stays changed and its region stays dirty. It may have
 * states that are not on the disk, so all writes wait until it is saved.
 */
static void dnvme_sums_write_endio(struct bio *bio)
{
	struct dnvme_sums *sums = container_of(bio, struct dnvme_sums, bio);
	struct dnvme_region *region = sums->region;
	blk_status_t status = bio->bi_status;
	struct dnvme_member *m = sums->m;
	unsigned long flags;
	LIST_HEAD(savers);

	dnvme_metadata_free(bvec_virt(&sums->vec));
	bio_uninit(bio);
	spin_lock_irqsave(&region->lock, flags);
	list_splice_init(&sums->savers, &savers);
	sums->writing = false;
	WRITE_ONCE(sums->failed, status);
	sums->changed |= sums->failed;
	if (!status)
		*dnvme_sums_saved_sequence(sums) = sums->sequence;
	if (sums->changed)
		dnvme_sums_queue(sums);
	else
		region->unsaved--;
	spin_unlock_irqrestore(&region->lock, flags);
	dnvme_sums_end_io(m, &savers, status);
}

static void dnvme_sums_write(struct dnvme_sums *sums)
{
	struct dnvme_member_table *copy = dnvme_metadata_alloc();
	unsigned int i;

	spin_lock_irq(&sums->region->lock);
	spin_lock(&sums->m->lock);
	list_del_init(&sums->save_link);
	spin_unlock(&sums->m->lock);
	memcpy(copy, sums->table, DNVME_MEMBER_BLOCK);
	sums->sequence = sums->sequence + 1 ?: 1;
	for (i = 0; i < DNVME_MEMBER_TABLE_SECTORS; i++)
		copy->sector[i].sequence = cpu_to_le32(sums->sequence);
	sums->changed = false;
	sums->urgent = false;
	sums->writing = true;
	list_splice_init(&sums->waiters, &sums->savers);
	spin_unlock_irq(&sums->region->lock);

	dnvme_seal_block(sums->m, copy, dnvme_table_position(sums->number));
	dnvme_sums_submit(sums, DNVME_MEMBER_WRITE | REQ_META, copy, dnvme_sums_write_endio);
}

/* A due table is changed, so it stays cached until this work writes it. */
static void dnvme_sums_table_work(struct work_struct *work)
{
	struct dnvme_member *m = container_of(work, struct dnvme_member, table_work);
	struct dnvme_sums *sums;
	struct blk_plug plug;

	blk_start_plug(&plug);
	do {
		spin_lock_irq(&m->lock);
		sums = list_first_entry_or_null(&m->due, struct dnvme_sums, save_link);
		spin_unlock_irq(&m->lock);
		if (sums)
			dnvme_sums_write(sums);
		cond_resched();
	} while (sums);
	blk_finish_plug(&plug);
}

void dnvme_sums_save(struct dnvme_member *m)
{
	unsigned long flags;

	spin_lock_irqsave(&m->lock, flags);
	dnvme_sums_make_due(m);
	spin_unlock_irqrestore(&m->lock, flags);
}

static bool dnvme_sums_are_idle(struct dnvme_member *m)
{
	bool idle;

	spin_lock_irq(&m->lock);
	idle = !m->table_ios;
	spin_unlock_irq(&m->lock);
	return idle;
}

/* The first round is for a table that has changed while it was being written. */
void dnvme_sums_flush(struct dnvme_member *m)
{
	unsigned int round;

	for (round = 0; round < 2; round++) {
		dnvme_sums_save(m);
		flush_work(&m->table_work);
		wait_event_idle(m->wait, dnvme_sums_are_idle(m));
	}
}

/* ---- Changes ------------------------------------------------------------- */

static void dnvme_sums_set(struct dnvme_sums *sums, u64 place, u32 sum, u8 state)
{
	unsigned int entry = place % DNVME_TABLE_BLOCKS;
	struct dnvme_member_sums *sector = &sums->table->sector[entry / DNVME_MEMBER_SECTOR_BLOCKS];

	entry %= DNVME_MEMBER_SECTOR_BLOCKS;
	WRITE_ONCE(sector->sum[entry], cpu_to_le32(sum));
	if (likely(sector->state[entry] == state))
		return;
	WRITE_ONCE(sector->state[entry], state);
	sums->urgent = !dnvme_break_state();
	if (state == DNVME_MEMBER_STATE_UNWRITTEN) {
		sums->region->full &= ~dnvme_slot_bit(dnvme_block_extent(place));
		sums->region->is_examined = false;
	}
}

/* Queue the changed table. Returns true if its write will call @waiter. */
static bool dnvme_sums_changed(struct dnvme_sums *sums, struct dnvme_sums_waiter *waiter)
{
	bool waits, was_changed = sums->changed;

	lockdep_assert_held(&sums->region->lock);
	sums->changed = true;
	waits = sums->urgent || sums->failed || (!was_changed && dnvme_cache_is_overfull());
	if (waits)
		list_add_tail(&waiter->link, &sums->waiters);
	if (!sums->writing && (waits || !was_changed)) {
		sums->region->unsaved += !was_changed;
		dnvme_sums_queue(sums);
	}
	if (!was_changed && READ_ONCE(sums->m->nr_lazy) > dnvme_cache_limit() / 4)
		dnvme_sums_save(sums->m);
	return waits;
}

void dnvme_sums_store(struct dnvme_sums *sums, u64 place, u64 first,
		      const struct dnvme_block *block, unsigned int count,
		      struct dnvme_sums_waiter *waiter)
{
	struct dnvme_region *region = sums->region;
	unsigned long flags;
	unsigned int i;
	bool waits;

	spin_lock_irqsave(&region->lock, flags);
	for (i = 0; i < count; i++) {
		u32 sum = block[i].crc ^ dnvme_salt(sums->m, first + i);

		if (likely(block[i].is_new))
			dnvme_sums_set(sums, place + i, sum, block[i].state);
		else if (block[i].verdict == DNVME_BLOCK_BAD)
			dnvme_sums_set(sums, place + i, sum, DNVME_MEMBER_STATE_BAD);
	}
	waits = dnvme_sums_changed(sums, waiter);
	spin_unlock_irqrestore(&region->lock, flags);
	if (!waits)
		waiter->done(waiter, BLK_STS_OK);
}

void dnvme_sums_reset(struct dnvme_sums *sums, u64 place, unsigned int count, u8 state,
		      struct dnvme_sums_waiter *waiter)
{
	struct dnvme_region *region = sums->region;
	bool waits;

	spin_lock_irq(&region->lock);
	while (count--)
		dnvme_sums_set(sums, place + count, 0, state);
	waits = dnvme_sums_changed(sums, waiter);
	spin_unlock_irq(&region->lock);
	if (!waits)
		waiter->done(waiter, BLK_STS_OK);
}

/* ---- Range lock ---------------------------------------------------------- */

/* @locker is the place of the caller in the queue, or the head of the queue if it has none. */
static bool dnvme_sums_claim(struct dnvme_sums *sums, u64 place, unsigned int count,
			     struct list_head *locker)
{
	unsigned int first = place % DNVME_TABLE_BLOCKS;
	unsigned long flags;
	bool is_free;

	spin_lock_irqsave(&sums->region->lock, flags);
	is_free = sums->lockers.next == locker &&
		  find_next_bit(sums->locked, first + count, first) >= first + count;
	if (likely(is_free)) {
		bitmap_set(sums->locked, first, count);
		list_del_init(locker);
	}
	spin_unlock_irqrestore(&sums->region->lock, flags);
	return is_free;
}

bool dnvme_sums_trylock(struct dnvme_sums *sums, u64 place, unsigned int count)
{
	return dnvme_sums_claim(sums, place, count, &sums->lockers);
}

void dnvme_sums_lock(struct dnvme_sums *sums, u64 place, unsigned int count)
{
	struct list_head locker;

	spin_lock_irq(&sums->region->lock);
	list_add_tail(&locker, &sums->lockers);
	spin_unlock_irq(&sums->region->lock);
	wait_event_idle(sums->m->wait, dnvme_sums_claim(sums, place, count, &locker));
	if (!list_empty_careful(&sums->lockers))
		dnvme_member_wake(sums->m);
}

void dnvme_sums_unlock(struct dnvme_sums *sums, u64 place, unsigned int count)
{
	unsigned long flags;
	bool is_awaited;

	spin_lock_irqsave(&sums->region->lock, flags);
	bitmap_clear(sums->locked, place % DNVME_TABLE_BLOCKS, count);
	is_awaited = !list_empty(&sums->lockers);
	spin_unlock_irqrestore(&sums->region->lock, flags);
	if (unlikely(is_awaited))
		dnvme_member_wake(sums->m);
}

/* ---- Members ------------------------------------------------------------- */

void dnvme_sums_add_member(struct dnvme_member *m)
{
	INIT_LIST_HEAD(&m->lazy);
	INIT_LIST_HEAD(&m->due);
	INIT_WORK(&m->table_work, dnvme_sums_table_work);
	spin_lock_irq(&dnvme_cache_lock);
	WRITE_ONCE(dnvme_cached_extents, dnvme_cached_extents + m->nr_slots);
	spin_unlock_irq(&dnvme_cache_lock);
}

/* The member has no I/O. Other members can still evict its tables, under the lock of the cache. */
void dnvme_sums_remove_member(struct dnvme_member *m)
{
	struct dnvme_region *region;
	unsigned int i;

	for (region = m->region; region < m->region + m->nr_regions; region++) {
		spin_lock_irq(&dnvme_cache_lock);
		for (i = 0; i < DNVME_REGION_TABLES; i++) {
			struct dnvme_sums *sums = region->sums[i];

			if (sums)
				dnvme_sums_uncache(sums);
			dnvme_sums_free(sums);
		}
		spin_unlock_irq(&dnvme_cache_lock);
		cond_resched();
	}
	spin_lock_irq(&dnvme_cache_lock);
	WRITE_ONCE(dnvme_cached_extents, dnvme_cached_extents - m->nr_slots);
	spin_unlock_irq(&dnvme_cache_lock);
}
