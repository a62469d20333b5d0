// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bitmap.h>
#include <linux/completion.h>
#include <linux/dm-dnvme-member.h>
#include <linux/interval_tree_generic.h>
#include <linux/math64.h>
#include <linux/mempool.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/sched/mm.h>
#include <linux/sizes.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "../compat/workqueue.h"
#include "break.h"
#include "copy.h"
#include "dnvme.h"

#define DNVME_COPY_BATCH_PAGES (SZ_1M >> PAGE_SHIFT)
#define DNVME_COPY_BATCH_SECTORS (SZ_1M >> SECTOR_SHIFT)

/* This many zero pages end a run. Fewer cannot cover a block of dm-thin, and are written. */
#define DNVME_COPY_GAP_PAGES DIV_ROUND_UP(SZ_64K, PAGE_SIZE)
#define DNVME_COPY_MAX_RUNS DIV_ROUND_UP(DNVME_COPY_BATCH_PAGES, DNVME_COPY_GAP_PAGES + 1)

/* Scratch pages that are reserved for reads of the destination. */
#define DNVME_COPY_MIN_SCRATCH 16

/* Which pages of a batch the pass writes. */
enum dnvme_copy_mode {
	DNVME_COPY_MODE_SPARSE,		/* those that are not zero */
	DNVME_COPY_MODE_OVERWRITE,	/* all */
	DNVME_COPY_MODE_ALLOCATED,	/* all, but it skips the batches that no side has */
	DNVME_COPY_MODE_COMPARE,	/* those that differ from the destination */
};

/* Sectors that are locked, or wait for the lock. Protected by dnvme_copy->lock. */
struct dnvme_copy_range {
	struct rb_node node;
	sector_t first;
	sector_t last;
	sector_t subtree_last;
	unsigned int blockers;		/* earlier ranges that overlap this one */
	struct bio *bio;		/* NULL for the batch */
};

/* Used by the work item of the pass and by its bios. Writes wait for it, so it never allocates. */
struct dnvme_copy_batch {
	struct dnvme_copy_range range;
	struct completion locked;
	struct completion done;
	atomic_t pending;
	enum dnvme_copy_mode mode;
	bool failed;
	bool may_park;
	bool parks;			/* it has failed only because the source needs a repair */
	struct bio *bios[DNVME_COPY_MAX_RUNS];
	struct bio_vec vecs[DNVME_COPY_BATCH_PAGES];
	struct page *pages[DNVME_COPY_BATCH_PAGES];
	struct page *dest_pages[DNVME_COPY_BATCH_PAGES];
};

struct dnvme_copy {
	/* Constant after the constructor. */
	struct dm_target *ti;
	struct dm_dev *source;
	struct dm_dev *dest;
	u64 kib_per_second;
	bool repairs;			/* the option "repair" is set */
	unsigned long nr_regions;	/* of the size of a batch; 0 unless tracked */
	struct dnvme_copy_batch *batch;
	struct workqueue_struct *wq;	/* for write_work and event_work */
	mempool_t scratch;

	/* Protects the next group. The I/O path reads state and was_synced without it. */
	spinlock_t lock;
	char state;			/* DNVME_COPY_* */
	bool was_synced;
	bool active;			/* resumed, and not being suspended */
	bool parked;			/* the batch at copied waits for the message "retry" */
	bool is_last_try;		/* of that batch */
	int error;			/* positive errno of the first failure */
	const char *failed_side;	/* DNVME_COPY_SIDE_* of that failure */
	enum dnvme_copy_mode mode;	/* for the regions from copied on */
	sector_t copied;
	unsigned long *dirty;		/* regions with a write that reached one side at most */
	unsigned long nr_dirty;
	unsigned long first_dirty;	/* no lower region is dirty */
	u64 due_ns;			/* earliest start of the next batch */
	struct rb_root_cached ranges;
	struct bio_list ready;		/* writes that waited and now hold their lock */

	/* Used by the pass: the batches before extent known_end that a side has allocated. */
	DECLARE_BITMAP(allocated, DNVME_MEMBER_ALLOCATION_EXTENTS);
	u64 known_end;

	bool busy;			/* a bio arrived since the last batch; a hint, no lock */
	struct work_struct write_work;
	struct work_struct event_work;
	struct delayed_work pass_work;
};

/* Per-bio data. The bios for both sides are embedded, so that ->map allocates none. */
struct dnvme_copy_io {
	struct dnvme_copy *copy;
	struct dnvme_copy_range range;	/* in the tree only for a write with data */
	atomic_t pending;
	struct page *scratch;
	struct bio_vec scratch_vec;
	struct bio source;
	struct bio dest;
};

static struct dnvme_copy_io *dnvme_copy_bio_io(struct bio *bio)
{
	return dm_per_bio_data(bio, sizeof(struct dnvme_copy_io));
}

/* ---- State --------------------------------------------------------------- */

static bool dnvme_copy_has_failed(const struct dnvme_copy *c)
{
	return READ_ONCE(c->state) == DNVME_COPY_FAILED;
}

static void dnvme_copy_event_work(struct work_struct *work)
{
	dm_table_event(container_of(work, struct dnvme_copy, event_work)->ti->table);
}

static void dnvme_copy_mark_dirty(struct dnvme_copy *c, const struct dnvme_copy_range *range)
{
	unsigned long region = range->first / DNVME_COPY_BATCH_SECTORS;

	lockdep_assert_held(&c->lock);
	if (!c->nr_regions)
		return;
	c->first_dirty = min(c->first_dirty, region);
	for (; region <= range->last / DNVME_COPY_BATCH_SECTORS; region++)
		c->nr_dirty += !__test_and_set_bit(region, c->dirty);
}

/*
 * Fail the copy if @bio, which was sent to @dev, has failed. The sides may
 * differ in @written then, unless that is NULL.
 */
static void dnvme_copy_check(struct dnvme_copy *c, const struct bio *bio, const struct dm_dev *dev,
			     const struct dnvme_copy_range *written)
{
	unsigned long flags;

	if (likely(!bio->bi_status))
		return;
	spin_lock_irqsave(&c->lock, flags);
	if (written)
		dnvme_copy_mark_dirty(c, written);
	if (c->state != DNVME_COPY_FAILED && c->state != DNVME_COPY_DETACHED) {
		WRITE_ONCE(c->state, DNVME_COPY_FAILED);
		c->error = -blk_status_to_errno(bio->bi_status);
		c->failed_side = dev == c->dest ? DNVME_COPY_SIDE_DEST : DNVME_COPY_SIDE_SOURCE;
		DMERR("%s: copy failed: error %d in a %s of the %s, %s",
		      dm_table_device_name(c->ti->table), c->error,
		      op_is_write(bio_op(bio)) ? "write request" : "read request",
		      c->failed_side, dev->name);
		queue_work(c->wq, &c->event_work);
	}
	spin_unlock_irqrestore(&c->lock, flags);
}

/* ---- Range lock ---------------------------------------------------------- */

static sector_t dnvme_copy_range_first(const struct dnvme_copy_range *range)
{
	return range->first;
}

static sector_t dnvme_copy_range_last(const struct dnvme_copy_range *range)
{
	return range->last;
}

INTERVAL_TREE_DEFINE(struct dnvme_copy_range, node, sector_t, subtree_last, dnvme_copy_range_first,
		     dnvme_copy_range_last, static, dnvme_copy_tree)

/* The range after @other, or the first one if that is NULL, that overlaps @range. */
static struct dnvme_copy_range *dnvme_copy_next_overlap(struct dnvme_copy *c,
							const struct dnvme_copy_range *range,
							struct dnvme_copy_range *other)
{
	if (dnvme_break_exclusion())
		return NULL;
	if (other)
		return dnvme_copy_tree_iter_next(other, range->first, range->last);
	return dnvme_copy_tree_iter_first(&c->ranges, range->first, range->last);
}

/* Returns false if @range has to wait. dnvme_copy_unlock() grants the lock then. */
static bool dnvme_copy_lock(struct dnvme_copy *c, struct dnvme_copy_range *range, sector_t first,
			    sector_t sectors)
{
	struct dnvme_copy_range *other = NULL;
	unsigned int blockers = 0;
	unsigned long flags;

	range->first = first;
	range->last = first + sectors - 1;
	spin_lock_irqsave(&c->lock, flags);
	while ((other = dnvme_copy_next_overlap(c, range, other)))
		blockers++;
	range->blockers = blockers;
	dnvme_copy_tree_insert(range, &c->ranges);
	spin_unlock_irqrestore(&c->lock, flags);
	return !blockers;
}

/* @range holds the lock, so every range that overlaps it arrived later and has counted it. */
static void dnvme_copy_unlock(struct dnvme_copy *c, struct dnvme_copy_range *range)
{
	struct dnvme_copy_range *other = NULL;
	unsigned long flags;

	spin_lock_irqsave(&c->lock, flags);
	dnvme_copy_tree_remove(range, &c->ranges);
	while ((other = dnvme_copy_next_overlap(c, range, other))) {
		if (--other->blockers)
			continue;
		if (other->bio) {
			bio_list_add(&c->ready, other->bio);
			queue_work(c->wq, &c->write_work);
		} else {
			complete(&c->batch->locked);
		}
	}
	spin_unlock_irqrestore(&c->lock, flags);
}

/* ---- I/O path ------------------------------------------------------------ */

static void dnvme_copy_end_write(struct dnvme_copy_io *io, blk_status_t status)
{
	struct bio *bio = io->range.bio;

	if (bio_sectors(bio))
		dnvme_copy_unlock(io->copy, &io->range);
	bio->bi_status = status;
	bio_endio(bio);
}

static void dnvme_copy_end_read(struct dnvme_copy_io *io, blk_status_t status)
{
	struct bio *bio = io->range.bio;

	mempool_free(io->scratch, &io->copy->scratch);
	/* The source may have returned data that the destination lacks. */
	bio->bi_status = dnvme_copy_has_failed(io->copy) ? BLK_STS_IOERR : status;
	bio_endio(bio);
}

static void dnvme_copy_side_endio(struct bio *side)
{
	struct dnvme_copy_io *io = side->bi_private;
	bool is_write = op_is_write(bio_op(io->range.bio));
	bool has_range = is_write && bio_sectors(io->range.bio);
	struct dnvme_copy *c = io->copy;
	blk_status_t status;

	if (side == &io->dest || is_write)
		dnvme_copy_check(c, side, side == &io->dest ? c->dest : c->source,
				 has_range ? &io->range : NULL);
	if (!atomic_dec_and_test(&io->pending))
		return;

	/* A frontend must hold the bio, also after a medium error or a lack of space. */
	status = io->dest.bi_status ? BLK_STS_IOERR : io->source.bi_status;
	bio_uninit(&io->source);
	bio_uninit(&io->dest);
	if (is_write)
		dnvme_copy_end_write(io, status);
	else
		dnvme_copy_end_read(io, status);
}

/* Cloning can fail only for integrity or encryption data, which this target does not accept. */
static void dnvme_copy_clone(struct bio *side, struct dm_dev *dev, struct bio *bio)
{
	WARN_ON_ONCE(bio_init_clone(dev->bdev, side, bio, GFP_NOIO));
}

static void dnvme_copy_submit_sides(struct dnvme_copy_io *io, bool both)
{
	atomic_set(&io->pending, both ? 2 : 1);
	io->source.bi_private = io;
	io->source.bi_end_io = dnvme_copy_side_endio;
	io->dest.bi_private = io;
	io->dest.bi_end_io = dnvme_copy_side_endio;
	submit_bio_noacct(&io->source);
	if (both)
		submit_bio_noacct(&io->dest);
}

/*
 * Whether @bio bypasses the destination. It is marked under c->lock, so a later
 * start finds the mark, and the batch then waits for the range lock of @bio.
 */
static bool dnvme_copy_bypasses(struct dnvme_copy *c, struct bio *bio)
{
	unsigned long flags;
	bool detached;

	if (READ_ONCE(c->state) != DNVME_COPY_DETACHED)
		return false;
	spin_lock_irqsave(&c->lock, flags);
	detached = c->state == DNVME_COPY_DETACHED;
	if (detached && bio_sectors(bio))
		dnvme_copy_mark_dirty(c, &dnvme_copy_bio_io(bio)->range);
	spin_unlock_irqrestore(&c->lock, flags);
	return detached;
}

/* @bio is a flush, or a write that holds its lock. */
static void dnvme_copy_submit_write(struct dnvme_copy *c, struct bio *bio)
{
	struct dnvme_copy_io *io = dnvme_copy_bio_io(bio);

	if (dnvme_copy_has_failed(c)) {
		dnvme_copy_end_write(io, BLK_STS_IOERR);
		return;
	}
	dnvme_copy_clone(&io->source, c->source, bio);
	dnvme_copy_clone(&io->dest, c->dest, bio);
	dnvme_copy_submit_sides(io, !dnvme_copy_bypasses(c, bio));
}

static void dnvme_copy_write_work(struct work_struct *work)
{
	struct dnvme_copy *c = container_of(work, struct dnvme_copy, write_work);
	unsigned int noio = memalloc_noio_save();
	struct bio_list bios;
	struct bio *bio;

	spin_lock_irq(&c->lock);
	bios = c->ready;
	bio_list_init(&c->ready);
	spin_unlock_irq(&c->lock);

	while ((bio = bio_list_pop(&bios))) {
		dnvme_copy_submit_write(c, bio);
		cond_resched();
	}
	memalloc_noio_restore(noio);
}

static int dnvme_copy_map_write(struct dnvme_copy *c, struct bio *bio)
{
	struct dnvme_copy_io *io = dnvme_copy_bio_io(bio);

	if (dnvme_copy_has_failed(c))
		return DM_MAPIO_KILL;
	if (!bio_sectors(bio) ||
	    dnvme_copy_lock(c, &io->range, bio->bi_iter.bi_sector, bio_sectors(bio)))
		dnvme_copy_submit_write(c, bio);
	return DM_MAPIO_SUBMITTED;
}

/*
 * Once the target is synced, another node may take over the destination. Only
 * the lease of the destination prevents stale reads then, so each read must
 * pass it. The scratch page is not shared, because a lower layer may verify it.
 */
static int dnvme_copy_map_read(struct dnvme_copy *c, struct bio *bio)
{
	struct dnvme_copy_io *io = dnvme_copy_bio_io(bio);

	if (!READ_ONCE(c->was_synced)) {
		bio_set_dev(bio, c->source->bdev);
		return DM_MAPIO_REMAPPED;
	}
	if (dnvme_copy_has_failed(c))
		return DM_MAPIO_KILL;
	io->scratch = mempool_alloc(&c->scratch, GFP_NOIO);
	dnvme_copy_clone(&io->source, c->source, bio);
	bio_init(&io->dest, c->dest->bdev, &io->scratch_vec, 1, REQ_OP_READ);
	io->dest.bi_iter.bi_sector = bio->bi_iter.bi_sector;
	__bio_add_page(&io->dest, io->scratch, bdev_logical_block_size(c->dest->bdev), 0);
	dnvme_copy_submit_sides(io, true);
	return DM_MAPIO_SUBMITTED;
}

static int dnvme_copy_map(struct dm_target *ti, struct bio *bio)
{
	struct dnvme_copy_io *io = dnvme_copy_bio_io(bio);
	struct dnvme_copy *c = ti->private;

	/* The sides could read differently after a discard. */
	if (bio_op(bio) == REQ_OP_DISCARD) {
		bio_endio(bio);
		return DM_MAPIO_SUBMITTED;
	}
	if (!READ_ONCE(c->busy))
		WRITE_ONCE(c->busy, true);
	io->copy = c;
	io->range.bio = bio;
	/* With these flags, a healthy side could fail the bio. */
	dnvme_defer_bio(bio)->bi_opf &= ~REQ_RAHEAD;
	if (bio_sectors(bio))
		bio->bi_iter.bi_sector = dm_target_offset(ti, bio->bi_iter.bi_sector);

	if (bio_op(bio) == REQ_OP_READ)
		return dnvme_copy_map_read(c, bio);
	return bio_op(bio) == REQ_OP_WRITE ? dnvme_copy_map_write(c, bio) : DM_MAPIO_KILL;
}

/* ---- The pass ------------------------------------------------------------ */

static unsigned int dnvme_copy_batch_sectors(const struct dnvme_copy_batch *batch)
{
	return batch->range.last - batch->range.first + 1;
}

static unsigned int dnvme_copy_batch_pages(const struct dnvme_copy_batch *batch)
{
	return DIV_ROUND_UP(dnvme_copy_batch_sectors(batch), PAGE_SECTORS);
}

/* The last page of the target may be partial. */
static unsigned int dnvme_copy_page_bytes(const struct dnvme_copy_batch *batch, unsigned int i)
{
	return min_t(size_t, PAGE_SIZE, to_bytes(dnvme_copy_batch_sectors(batch)) - i * PAGE_SIZE);
}

static bool dnvme_copy_page_is_needed(const struct dnvme_copy_batch *batch, unsigned int i)
{
	unsigned int bytes = dnvme_copy_page_bytes(batch, i);
	const void *data = page_address(batch->pages[i]);

	if (batch->mode == DNVME_COPY_MODE_COMPARE)
		return memcmp(data, page_address(batch->dest_pages[i]), bytes);
	return batch->mode != DNVME_COPY_MODE_SPARSE || memchr_inv(data, 0, bytes);
}

static void dnvme_copy_batch_endio(struct bio *bio, const struct dm_dev *dev)
{
	struct dnvme_copy *c = bio->bi_private;

	/* Ordered before the pass by the completion. */
	if (bio->bi_status)
		WRITE_ONCE(c->batch->failed, true);
	if (bio->bi_status == BLK_STS_MEDIUM && dev == c->source && c->batch->may_park)
		c->batch->parks = true;
	else
		dnvme_copy_check(c, bio, dev, &c->batch->range);
	bio_uninit(bio);
	if (atomic_dec_and_test(&c->batch->pending))
		complete(&c->batch->done);
}

static void dnvme_copy_source_endio(struct bio *bio)
{
	dnvme_copy_batch_endio(bio, ((struct dnvme_copy *)bio->bi_private)->source);
}

static void dnvme_copy_dest_endio(struct bio *bio)
{
	dnvme_copy_batch_endio(bio, ((struct dnvme_copy *)bio->bi_private)->dest);
}

/*
 * Set up @bio for the pages from @first up to but excluding @end. Returns its
 * size. A read of the destination uses dest_pages.
 */
static unsigned int dnvme_copy_batch_bio(struct dnvme_copy *c, struct bio *bio, bool of_dest,
					 blk_opf_t opf, unsigned int first, unsigned int end)
{
	struct dnvme_copy_batch *batch = c->batch;
	struct page **pages = of_dest && !op_is_write(opf) ? batch->dest_pages : batch->pages;
	unsigned int i;

	bio_init(bio, (of_dest ? c->dest : c->source)->bdev, &batch->vecs[first], end - first, opf);
	bio->bi_iter.bi_sector = batch->range.first + first * PAGE_SECTORS;
	bio->bi_private = c;
	bio->bi_end_io = of_dest ? dnvme_copy_dest_endio : dnvme_copy_source_endio;
	for (i = first; i < end; i++)
		__bio_add_page(bio, pages[i], dnvme_copy_page_bytes(batch, i), 0);
	return bio->bi_iter.bi_size;
}

/* The pass sleeps as an idle task, because a side may hold I/O for any time. */
static void dnvme_copy_batch_io(struct dnvme_copy_batch *batch, unsigned int nr_bios)
{
	unsigned int i;

	if (!nr_bios)
		return;
	atomic_set(&batch->pending, nr_bios);
	for (i = 0; i < nr_bios; i++)
		submit_bio(batch->bios[i]);
	wait_for_completion_state(&batch->done, TASK_IDLE);
}

/* The end of the run that starts at page @first, which is needed. */
static unsigned int dnvme_copy_run_end(const struct dnvme_copy_batch *batch, unsigned int first)
{
	unsigned int i, end = first + 1;

	for (i = end; i < dnvme_copy_batch_pages(batch) && i - end < DNVME_COPY_GAP_PAGES; i++)
		if (dnvme_copy_page_is_needed(batch, i))
			end = i + 1;
	return end;
}

static void dnvme_copy_batch_read(struct dnvme_copy *c, bool of_dest)
{
	struct dnvme_copy_batch *batch = c->batch;

	if (batch->failed)
		return;
	dnvme_copy_batch_bio(c, batch->bios[0], of_dest, REQ_OP_READ, 0,
			     dnvme_copy_batch_pages(batch));
	dnvme_copy_batch_io(batch, 1);
}

/* Copy the locked batch. Returns the number of bytes written. An error fails the target. */
static unsigned int dnvme_copy_batch(struct dnvme_copy *c)
{
	struct dnvme_copy_batch *batch = c->batch;
	unsigned int i, end, runs = 0, bytes = 0;

	dnvme_copy_batch_read(c, false);
	if (batch->mode == DNVME_COPY_MODE_COMPARE)
		dnvme_copy_batch_read(c, true);
	if (batch->failed)
		return 0;
	for (i = 0; i < dnvme_copy_batch_pages(batch); i = end) {
		end = i + 1;
		if (!dnvme_copy_page_is_needed(batch, i))
			continue;
		end = dnvme_copy_run_end(batch, i);
		bytes += dnvme_copy_batch_bio(c, batch->bios[runs++], true,
					      REQ_OP_WRITE | REQ_SYNC | REQ_FUA, i, end);
	}
	dnvme_copy_batch_io(batch, runs);
	return bytes;
}

static sector_t dnvme_copy_allocation_window(u64 extent)
{
	return (DNVME_MEMBER_WINDOWS_START +
		(extent * DNVME_MEMBER_WINDOWS + DNVME_WINDOW_ALLOCATION) * DNVME_MEMBER_EXTENT) >>
	       SECTOR_SHIFT;
}

/* Without an answer, all extents count as allocated. The batch then finds the error. */
static void dnvme_copy_ask_side(struct dnvme_copy *c, struct dm_dev *dev, u64 extent)
{
	struct dnvme_member_allocation *reply = page_address(c->batch->pages[0]);
	struct bio *bio = c->batch->bios[0];
	unsigned int i;
	bool is_valid;

	bio_init(bio, dev->bdev, c->batch->vecs, 1, REQ_OP_READ);
	bio->bi_iter.bi_sector = dnvme_copy_allocation_window(extent);
	__bio_add_page(bio, c->batch->pages[0], DNVME_MEMBER_BLOCK, 0);
	is_valid = !submit_bio_wait(bio) && le32_to_cpu(reply->magic) == DNVME_MEMBER_REPLY_MAGIC;
	bio_uninit(bio);
	for (i = 0; i < DNVME_MEMBER_ALLOCATION_EXTENTS; i++)
		if (!is_valid || reply->pieces[i])
			__set_bit(i, c->allocated);
}

/*
 * The sectors from @first on that the pass can skip. An extent that neither side
 * had at any time since the start stays the same on both, because both get all
 * writes.
 */
static sector_t dnvme_copy_unallocated(struct dnvme_copy *c, sector_t first)
{
	u64 extent = div_u64(first, DNVME_COPY_BATCH_SECTORS);
	unsigned int at = extent % DNVME_MEMBER_ALLOCATION_EXTENTS;
	sector_t count;

	static_assert(DNVME_COPY_BATCH_SECTORS * SECTOR_SIZE == DNVME_MEMBER_EXTENT);
	if (extent >= c->known_end) {
		bitmap_zero(c->allocated, DNVME_MEMBER_ALLOCATION_EXTENTS);
		dnvme_copy_ask_side(c, c->source, extent - at);
		dnvme_copy_ask_side(c, c->dest, extent - at);
		c->known_end = extent - at + DNVME_MEMBER_ALLOCATION_EXTENTS;
	}
	count = find_next_bit(c->allocated, DNVME_MEMBER_ALLOCATION_EXTENTS, at) - at;
	return min(count * DNVME_COPY_BATCH_SECTORS, c->ti->len - first);
}

/*
 * Delay the next batch after one that began at @start_ns and wrote @bytes. With
 * other I/O, the pass gets half of the time. Delays are rounded down to ticks,
 * and due_ns carries the rest over to the next batch.
 */
static void dnvme_copy_throttle(struct dnvme_copy *c, u64 start_ns, unsigned int bytes)
{
	u64 elapsed = ktime_get_ns() - start_ns;
	u64 cost = 0;

	lockdep_assert_held(&c->lock);
	if (c->kib_per_second)
		cost = div64_u64((u64)bytes * NSEC_PER_SEC / SZ_1K, c->kib_per_second);
	if (READ_ONCE(c->busy))
		cost = max(cost, elapsed + min_t(u64, elapsed, NSEC_PER_SEC));
	WRITE_ONCE(c->busy, false);
	c->due_ns = max(c->due_ns, start_ns) + cost;
}

/* Queue the next batch, if the pass is to continue. */
static void dnvme_copy_schedule(struct dnvme_copy *c)
{
	u64 now = ktime_get_ns();

	lockdep_assert_held(&c->lock);
	if (c->active && c->state == DNVME_COPY_RUNNING && !c->parked)
		queue_delayed_work(system_dfl_wq, &c->pass_work,
				   nsecs_to_jiffies(max(c->due_ns, now) - now));
}

/* The first sector of the next batch: of a dirty region that the pass has left behind, if any. */
static sector_t dnvme_copy_next_batch(struct dnvme_copy *c)
{
	lockdep_assert_held(&c->lock);
	if (!c->nr_dirty)
		return c->copied;
	c->first_dirty = find_next_bit(c->dirty, c->nr_regions, c->first_dirty);
	return min(c->copied, (sector_t)c->first_dirty * DNVME_COPY_BATCH_SECTORS);
}

/* The batch holds its range lock, so no write can make its region dirty meanwhile. */
static void dnvme_copy_begin_batch(struct dnvme_copy *c)
{
	struct dnvme_copy_batch *batch = c->batch;

	spin_lock_irq(&c->lock);
	batch->mode = c->mode;
	batch->may_park = c->repairs && !c->is_last_try;
	batch->parks = false;
	c->is_last_try = false;
	batch->failed = c->state != DNVME_COPY_RUNNING;
	if (!batch->failed && c->nr_dirty &&
	    __test_and_clear_bit(batch->range.first / DNVME_COPY_BATCH_SECTORS, c->dirty)) {
		c->nr_dirty--;
		batch->mode = DNVME_COPY_MODE_COMPARE;
	}
	spin_unlock_irq(&c->lock);
}

static void dnvme_copy_check_synced(struct dnvme_copy *c)
{
	lockdep_assert_held(&c->lock);
	if (c->state != DNVME_COPY_RUNNING || c->copied != c->ti->len || c->nr_dirty)
		return;
	WRITE_ONCE(c->was_synced, !c->nr_regions);
	WRITE_ONCE(c->state, DNVME_COPY_SYNCED);
	queue_work(c->wq, &c->event_work);
}

/*
 * One batch. Writes wait for it only while it runs, so it needs no rescuer. It
 * must not occupy the rescuer of c->wq, because it may wait for write_work.
 */
static void dnvme_copy_pass_work(struct work_struct *work)
{
	struct dnvme_copy *c = container_of(work, struct dnvme_copy, pass_work.work);
	struct dnvme_copy_batch *batch = c->batch;
	u64 start_ns = ktime_get_ns();
	sector_t first, sectors, skipped = 0;
	unsigned int noio, bytes = 0;

	spin_lock_irq(&c->lock);
	dnvme_copy_check_synced(c);
	first = dnvme_copy_next_batch(c);
	sectors = c->active && c->state == DNVME_COPY_RUNNING ? c->ti->len - first : 0;
	spin_unlock_irq(&c->lock);
	if (!sectors)
		return;
	sectors = min_t(sector_t, sectors, DNVME_COPY_BATCH_SECTORS);

	noio = memalloc_noio_save();
	if (c->mode == DNVME_COPY_MODE_ALLOCATED)
		skipped = dnvme_copy_unallocated(c, first);
	if (skipped) {
		sectors = skipped;
		batch->failed = false;
		batch->parks = false;
	} else {
		if (!dnvme_copy_lock(c, &batch->range, first, sectors))
			wait_for_completion_state(&batch->locked, TASK_IDLE);
		dnvme_copy_begin_batch(c);
		bytes = dnvme_copy_batch(c);
		dnvme_copy_unlock(c, &batch->range);
	}
	memalloc_noio_restore(noio);

	spin_lock_irq(&c->lock);
	if (!batch->failed && first == c->copied && (!skipped || c->state == DNVME_COPY_RUNNING))
		c->copied += sectors;
	c->parked = batch->parks;
	if (c->parked)
		queue_work(c->wq, &c->event_work);
	dnvme_copy_check_synced(c);
	dnvme_copy_throttle(c, start_ns, bytes);
	dnvme_copy_schedule(c);
	spin_unlock_irq(&c->lock);
	cond_resched();
}

/* ---- Device-mapper entry points ------------------------------------------ */

/*
 * Also frees a partly constructed target. Teardown order:
 *
 * 1. dm core has waited for all bios, and postsuspend has stopped the pass;
 * 2. destroy_workqueue() waits for the other work items;
 * 3. nothing uses the memory and the devices any more.
 */
static void dnvme_copy_dtr(struct dm_target *ti)
{
	struct dnvme_copy *c = ti->private;
	unsigned int i;

	if (c->wq)
		destroy_workqueue(c->wq);
	mempool_exit(&c->scratch);
	for (i = 0; c->batch && i < DNVME_COPY_BATCH_PAGES && c->batch->pages[i]; i++)
		__free_page(c->batch->pages[i]);
	for (i = 0; c->batch && i < DNVME_COPY_BATCH_PAGES && c->batch->dest_pages[i]; i++)
		__free_page(c->batch->dest_pages[i]);
	kvfree(c->dirty);
	for (i = 0; c->batch && i < DNVME_COPY_MAX_RUNS; i++)
		kfree(c->batch->bios[i]);
	kvfree(c->batch);
	if (c->dest)
		dm_put_device(ti, c->dest);
	if (c->source)
		dm_put_device(ti, c->source);
	kfree(c);
}

static int dnvme_copy_parse(struct dnvme_copy *c, unsigned int argc, char **argv)
{
	struct dm_target *ti = c->ti;
	int r;

	if (argc == 4 && !strcmp(argv[3], DNVME_COPY_OPT_TRACKED)) {
		c->nr_regions = DIV_ROUND_UP_SECTOR_T(ti->len, DNVME_COPY_BATCH_SECTORS);
		c->state = DNVME_COPY_DETACHED;
	} else if (argc == 4 && !strcmp(argv[3], DNVME_OPT_REPAIR)) {
		c->repairs = true;
	} else if (argc != 3) {
		ti->error = "Expected <source> <destination> <KiB per second> [tracked|repair]";
		return -EINVAL;
	}
	if (dnvme_parse_u64(argv[2], &c->kib_per_second)) {
		ti->error = "Invalid rate limit";
		return -EINVAL;
	}
	r = dm_get_device(ti, argv[0], dm_table_get_mode(ti->table), &c->source);
	if (r) {
		ti->error = "Source cannot be opened";
		return r;
	}
	r = dm_get_device(ti, argv[1], dm_table_get_mode(ti->table), &c->dest);
	if (r) {
		ti->error = "Destination cannot be opened";
		return r;
	}
	if (c->source->bdev == c->dest->bdev)
		ti->error = "Source and destination are the same device";
	else if (bdev_nr_sectors(c->source->bdev) < ti->len)
		ti->error = "Source is too small";
	else if (bdev_nr_sectors(c->dest->bdev) < ti->len)
		ti->error = "Destination is too small";
	else
		return 0;
	return -EINVAL;
}

static int dnvme_copy_alloc(struct dnvme_copy *c)
{
	unsigned int i;

	c->ti->error = "Out of memory";
	c->batch = kvzalloc(sizeof(*c->batch), GFP_KERNEL);
	if (!c->batch)
		return -ENOMEM;
	init_completion(&c->batch->locked);
	init_completion(&c->batch->done);
	for (i = 0; i < DNVME_COPY_BATCH_PAGES; i++) {
		c->batch->pages[i] = alloc_page(GFP_KERNEL);
		c->batch->dest_pages[i] = alloc_page(GFP_KERNEL);
		if (!c->batch->pages[i] || !c->batch->dest_pages[i])
			return -ENOMEM;
	}
	for (i = 0; i < DNVME_COPY_MAX_RUNS; i++) {
		c->batch->bios[i] = bio_kmalloc(0, GFP_KERNEL);
		if (!c->batch->bios[i])
			return -ENOMEM;
	}
	c->dirty = kvcalloc(BITS_TO_LONGS(c->nr_regions), sizeof(*c->dirty), GFP_KERNEL);
	if (c->nr_regions && !c->dirty)
		return -ENOMEM;
	/* Its own rescuer, because write_work may block on a side that needs the shared ones. */
	c->wq = alloc_workqueue("dm-dnvme-copy", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	if (!c->wq)
		return -ENOMEM;
	return mempool_init_page_pool(&c->scratch, DNVME_COPY_MIN_SCRATCH, 0);
}

/* <source> <destination> <KiB per second> [tracked|repair] */
static int dnvme_copy_ctr(struct dm_target *ti, unsigned int argc, char **argv)
{
	struct dnvme_copy *c = kzalloc(sizeof(*c), GFP_KERNEL);
	int r;

	if (!c) {
		ti->error = "Out of memory";
		return -ENOMEM;
	}
	c->ti = ti;
	c->state = DNVME_COPY_IDLE;
	c->failed_side = DNVME_COPY_SIDE_NONE;
	c->ranges = RB_ROOT_CACHED;
	spin_lock_init(&c->lock);
	bio_list_init(&c->ready);
	INIT_WORK(&c->write_work, dnvme_copy_write_work);
	INIT_WORK(&c->event_work, dnvme_copy_event_work);
	INIT_DELAYED_WORK(&c->pass_work, dnvme_copy_pass_work);

	ti->private = c;
	ti->per_io_data_size = sizeof(struct dnvme_copy_io);
	ti->num_flush_bios = 1;
	ti->num_discard_bios = 1;
	ti->discards_supported = true;
	r = dnvme_copy_parse(c, argc, argv) ?: dnvme_copy_alloc(c);
	if (r)
		dnvme_copy_dtr(ti);
	return r;
}

static void dnvme_copy_set_active(struct dnvme_copy *c, bool active)
{
	spin_lock_irq(&c->lock);
	c->active = active;
	dnvme_copy_schedule(c);
	spin_unlock_irq(&c->lock);
}

static void dnvme_copy_presuspend(struct dm_target *ti)
{
	dnvme_copy_set_active(ti->private, false);
}

static void dnvme_copy_postsuspend(struct dm_target *ti)
{
	struct dnvme_copy *c = ti->private;

	cancel_delayed_work_sync(&c->pass_work);
}

static void dnvme_copy_resume(struct dm_target *ti)
{
	dnvme_copy_set_active(ti->private, true);
}

static void dnvme_copy_status(struct dm_target *ti, status_type_t type, unsigned int flags,
			      char *result, unsigned int maxlen)
{
	struct dnvme_copy *c = ti->private;
	unsigned int sz = 0;

	switch (type) {
	case STATUSTYPE_INFO:
		spin_lock_irq(&c->lock);
		DMEMIT("%c %llu %llu %d %s", c->state,
		       c->copied - min(c->copied, (sector_t)c->nr_dirty * DNVME_COPY_BATCH_SECTORS),
		       ti->len, c->error, c->failed_side);
		spin_unlock_irq(&c->lock);
		break;
	case STATUSTYPE_TABLE:
		DMEMIT("%s %s %llu", c->source->name, c->dest->name, c->kib_per_second);
		if (c->nr_regions)
			DMEMIT(" " DNVME_COPY_OPT_TRACKED);
		if (c->repairs)
			DMEMIT(" " DNVME_OPT_REPAIR);
		break;
	case STATUSTYPE_IMA:
		*result = '\0';
		break;
	}
}

static bool dnvme_copy_has_members(const struct dnvme_copy *c)
{
	return !c->nr_regions && bdev_nr_bytes(c->source->bdev) > DNVME_MEMBER_WINDOWS_START &&
	       bdev_nr_bytes(c->dest->bdev) > DNVME_MEMBER_WINDOWS_START;
}

/* @how is the argument of the message, or NULL. */
static int dnvme_copy_start(struct dnvme_copy *c, const char *how)
{
	enum dnvme_copy_mode mode = DNVME_COPY_MODE_SPARSE;
	bool only_dirty = how && c->nr_regions && !strcmp(how, DNVME_COPY_START_CHANGES);

	lockdep_assert_held(&c->lock);
	if (how && !strcmp(how, DNVME_COPY_START_OVERWRITE))
		mode = DNVME_COPY_MODE_OVERWRITE;
	else if (how && !strcmp(how, DNVME_COPY_START_ALLOCATED) && dnvme_copy_has_members(c))
		mode = DNVME_COPY_MODE_ALLOCATED;
	else if (how && !strcmp(how, DNVME_COPY_START_COMPARE))
		mode = DNVME_COPY_MODE_COMPARE;
	else if (how && !only_dirty)
		return -EINVAL;
	if (c->state != DNVME_COPY_IDLE && c->state != DNVME_COPY_DETACHED)
		return c->state == DNVME_COPY_FAILED ? -EIO : 0;
	c->mode = mode;
	if (only_dirty)
		c->copied = c->ti->len;
	WRITE_ONCE(c->state, DNVME_COPY_RUNNING);
	dnvme_copy_schedule(c);
	return 0;
}

static int dnvme_copy_detach(struct dnvme_copy *c)
{
	lockdep_assert_held(&c->lock);
	if (!c->nr_regions)
		return -EINVAL;
	WRITE_ONCE(c->state, DNVME_COPY_DETACHED);
	c->error = 0;
	c->failed_side = DNVME_COPY_SIDE_NONE;
	return 0;
}

static int dnvme_copy_emit_parked(struct dnvme_copy *c, char *result, unsigned int maxlen)
{
	unsigned int sz = 0;

	lockdep_assert_held(&c->lock);
	DMEMIT("%d", c->parked);
	if (c->parked)
		DMEMIT(" %llu %u", c->copied, dnvme_copy_batch_sectors(c->batch));
	return 1;	/* dm core returns @result to user space */
}

/* @how is the argument of the message, or NULL. */
static int dnvme_copy_retry(struct dnvme_copy *c, const char *how)
{
	lockdep_assert_held(&c->lock);
	if (how && strcmp(how, DNVME_RETRY_LAST))
		return -EINVAL;
	if (c->parked) {
		c->parked = false;
		c->is_last_try = how;
		dnvme_copy_schedule(c);
	}
	return 0;
}

static int dnvme_copy_message(struct dm_target *ti, unsigned int argc, char **argv, char *result,
			      unsigned int maxlen)
{
	struct dnvme_copy *c = ti->private;
	int r = -EINVAL;

	spin_lock_irq(&c->lock);
	if (argc <= 2 && !strcmp(argv[0], DNVME_COPY_MSG_START))
		r = dnvme_copy_start(c, argc == 2 ? argv[1] : NULL);
	else if (argc == 1 && !strcmp(argv[0], DNVME_COPY_MSG_DETACH))
		r = dnvme_copy_detach(c);
	else if (argc == 1 && !strcmp(argv[0], DNVME_MSG_PARKED))
		r = dnvme_copy_emit_parked(c, result, maxlen);
	else if (argc <= 2 && !strcmp(argv[0], DNVME_MSG_RETRY))
		r = dnvme_copy_retry(c, argc == 2 ? argv[1] : NULL);
	spin_unlock_irq(&c->lock);
	if (r == -EINVAL)
		DMWARN_LIMIT("%s: expected start [<mode>], detach, parked or retry [last]",
			     dm_table_device_name(ti->table));
	return r;
}

static int dnvme_copy_iterate_devices(struct dm_target *ti, iterate_devices_callout_fn fn,
				      void *data)
{
	struct dnvme_copy *c = ti->private;

	return fn(ti, c->source, 0, ti->len, data) ?: fn(ti, c->dest, 0, ti->len, data);
}

/* Discards never reach the sides, so their size limits do not apply. */
static void dnvme_copy_io_hints(struct dm_target *ti, struct queue_limits *limits)
{
	limits->max_hw_discard_sectors = UINT_MAX >> SECTOR_SHIFT;
	limits->max_discard_sectors = limits->max_hw_discard_sectors;
	limits->discard_granularity = max(limits->discard_granularity, limits->logical_block_size);
}

struct target_type dnvme_copy_target = {
	.name = DNVME_COPY_TARGET,
	.version = { DNVME_VERSION_MAJOR, DNVME_VERSION_MINOR, DNVME_VERSION_PATCH },
	.module = THIS_MODULE,
	.ctr = dnvme_copy_ctr,
	.dtr = dnvme_copy_dtr,
	.map = dnvme_copy_map,
	.presuspend = dnvme_copy_presuspend,
	.presuspend_undo = dnvme_copy_resume,
	.postsuspend = dnvme_copy_postsuspend,
	.resume = dnvme_copy_resume,
	.status = dnvme_copy_status,
	.message = dnvme_copy_message,
	.iterate_devices = dnvme_copy_iterate_devices,
	.io_hints = dnvme_copy_io_hints,
};
