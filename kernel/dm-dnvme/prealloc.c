// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bitmap.h>
#include <linux/mm.h>
#include <linux/sched/mm.h>
#include <linux/sizes.h>
#include <linux/string.h>

#include "admission.h"
#include "io.h"
#include "lease.h"
#include "prealloc.h"
#include "thin.h"

/* Limits of a batch. Writes to its blocks wait while dm-thin zeroes all of them. */
#define DNVME_BATCH_BLOCKS 64U
#define DNVME_BATCH_SECTORS (SZ_16M >> SECTOR_SHIFT)

/* Delays after a conflict with a write, and after an error or while the leg is closed. */
#define DNVME_CONFLICT_DELAY (HZ / 100)
#define DNVME_RETRY_DELAY HZ

/* Separate from dnvme_thin_wq, so that the passes of many legs cannot delay a write. */
static struct workqueue_struct *dnvme_prealloc_wq;

struct dnvme_batch {
	struct dnvme_leg *leg;
	unsigned int generation;
	unsigned int first;
	unsigned int nr;
	struct page *page[DNVME_BATCH_BLOCKS];	/* NULL: the block needs no I/O */
};

/* The last block of a leg may be shorter than a page. */
static unsigned int dnvme_batch_bytes(const struct dnvme_batch *batch, unsigned int i)
{
	const struct dnvme *d = batch->leg->dnvme;
	sector_t start = (sector_t)(batch->first + i) << d->thin_shift;

	return to_bytes(min_t(sector_t, PAGE_SECTORS, d->geo.leg_len - start));
}

/* Read or write all pages of @batch in parallel. */
static int dnvme_batch_io(struct dnvme_batch *batch, blk_opf_t opf)
{
	struct dnvme_leg *leg = batch->leg;
	struct bio *bio = NULL;
	unsigned int i;
	int r;

	for (i = 0; i < batch->nr; i++) {
		if (!batch->page[i])
			continue;
		bio = blk_next_bio(bio, leg->dev->bdev, 1, opf, GFP_NOIO);
		bio->bi_iter.bi_sector = (sector_t)(batch->first + i) << leg->dnvme->thin_shift;
		__bio_add_page(bio, batch->page[i], dnvme_batch_bytes(batch, i), 0);
	}
	if (!bio)
		return 0;
	r = submit_bio_wait(bio);
	bio_put(bio);
	return r;
}

static void dnvme_batch_drop(struct dnvme_batch *batch, unsigned int i)
{
	if (batch->page[i])
		__free_page(batch->page[i]);
	batch->page[i] = NULL;
}

static int dnvme_batch_alloc(struct dnvme_batch *batch)
{
	unsigned int i;

	for (i = 0; i < batch->nr; i++) {
		if (dnvme_thin_is_mapped(batch->leg, batch->first + i))
			continue;
		batch->page[i] = alloc_page(GFP_NOIO | __GFP_NORETRY | __GFP_NOWARN);
		if (!batch->page[i])
			return -ENOMEM;
	}
	return 0;
}

/* Steps 3 and 4 of prealloc.h. */
static int dnvme_batch_map(struct dnvme_batch *batch)
{
	unsigned int i;
	int r;

	r = dnvme_batch_alloc(batch) ?: dnvme_batch_io(batch, REQ_OP_READ);
	if (r)
		return r;
	for (i = 0; i < batch->nr; i++)
		if (batch->page[i] &&
		    memchr_inv(page_address(batch->page[i]), 0, dnvme_batch_bytes(batch, i)))
			dnvme_batch_drop(batch, i);
	r = dnvme_batch_io(batch, REQ_OP_WRITE) ?: blkdev_issue_flush(batch->leg->dev->bdev);
	if (r)
		return r;
	for (i = 0; i < batch->nr; i++)
		if (batch->page[i])
			dnvme_thin_set_committed(batch->leg, batch->generation,
						 batch->first + i, 1);
	return 0;
}

/* Returns 0, -EBUSY if a write to these blocks is in flight, or the error of a step. */
static int dnvme_prealloc_blocks(struct dnvme_leg *leg, unsigned int generation, unsigned int first,
				 unsigned int nr)
{
	struct dnvme_batch batch = {
		.leg = leg, .generation = generation, .first = first, .nr = nr
	};
	struct bio_list waiting;
	struct bio *bio;
	unsigned int i;
	int r;

	if (!dnvme_thin_trylock(leg, first, first + nr))
		return -EBUSY;
	r = dnvme_batch_map(&batch);
	dnvme_thin_unlock(leg, &waiting);
	/* The batch is still in flight, so no fence can end before these are held. */
	while ((bio = bio_list_pop(&waiting)))
		dnvme_resume_write(leg, bio);
	for (i = 0; i < nr; i++)
		dnvme_batch_drop(&batch, i);
	return r;
}

/* Do the next step of the state in @now, and advance that state if it succeeds. */
static int dnvme_prealloc_step(struct dnvme_leg *leg, struct dnvme_prealloc_pos *now)
{
	unsigned int left = leg->thin.nr_blocks - now->block;
	unsigned int nr = clamp_t(unsigned int, DNVME_BATCH_SECTORS >> leg->dnvme->thin_shift, 1,
				  DNVME_BATCH_BLOCKS);
	int r;

	if (now->state == DNVME_PREALLOC_COMMITTING) {
		r = blkdev_issue_flush(leg->dev->bdev);
		if (r)
			return r;
		dnvme_thin_set_committed(leg, now->generation, 0, leg->thin.nr_blocks);
		now->state = DNVME_PREALLOC_COMPLETE;
		return 0;
	}
	nr = min(nr, left);
	r = dnvme_prealloc_blocks(leg, now->generation, now->block, nr);
	if (r)
		return r;
	now->block += nr;
	if (nr == left)
		now->state = DNVME_PREALLOC_ENDED;
	return 0;
}

static bool dnvme_prealloc_is_active(const struct dnvme_prealloc_pos *pos)
{
	return pos->state == DNVME_PREALLOC_RUNNING || pos->state == DNVME_PREALLOC_COMMITTING;
}

/* Returns the delay before the next step. A leg with other I/O gets half of the time. */
static unsigned long dnvme_prealloc_try_step(struct dnvme_leg *leg, struct dnvme_prealloc_pos *now)
{
	unsigned long start = jiffies;
	unsigned int noio;
	bool busy;
	int r;

	if (!dnvme_lease_check(leg) || !dnvme_leg_enter(leg, DNVME_PROBES, 0))
		return DNVME_RETRY_DELAY;
	noio = memalloc_noio_save();
	r = dnvme_prealloc_step(leg, now);
	memalloc_noio_restore(noio);
	dnvme_leg_exit(leg);
	busy = dnvme_leg_in_flight(leg);

	if (r == -EBUSY)
		return DNVME_CONFLICT_DELAY;
	if (!r)
		return busy ? min_t(unsigned long, jiffies - start, DNVME_RETRY_DELAY) : 0;
	DMWARN_LIMIT("%s: leg %u: preallocation failed at block %u with error %d; retrying",
		     dnvme_name(leg->dnvme), dnvme_leg_number(leg), now->block, r);
	return DNVME_RETRY_DELAY;
}

static void dnvme_prealloc_work(struct work_struct *work)
{
	struct dnvme_leg *leg = container_of(work, struct dnvme_leg, prealloc_work.work);
	unsigned long delay = DNVME_RETRY_DELAY;
	struct dnvme_prealloc_pos old, now;
	struct dnvme *d = leg->dnvme;
	bool suspending;

	spin_lock_irq(&d->lock);
	old = leg->prealloc;
	suspending = d->suspending != DNVME_KEEP;
	spin_unlock_irq(&d->lock);
	if (!dnvme_prealloc_is_active(&old))
		return;

	now = old;
	if (!suspending)
		delay = dnvme_prealloc_try_step(leg, &now);

	spin_lock_irq(&d->lock);
	/* A message or a pause may have changed the state during the step. */
	if (leg->prealloc.state == old.state && leg->prealloc.block == old.block &&
	    leg->prealloc.generation == old.generation)
		leg->prealloc = now;
	if (dnvme_prealloc_is_active(&leg->prealloc))
		queue_delayed_work(dnvme_prealloc_wq, &leg->prealloc_work, delay);
	else
		dnvme_event_raise(d);
	spin_unlock_irq(&d->lock);
}

static int dnvme_prealloc_set(struct dnvme_leg *leg, enum dnvme_prealloc_state state,
			      unsigned int block, const char **reason)
{
	struct dnvme *d = leg->dnvme;
	int r = 0;

	if (!dnvme_option_given(&d->spec.opts, DNVME_OPTION_PREALLOCATE)) {
		*reason = "the table must have the option preallocate";
		return -EINVAL;
	}
	spin_lock_irq(&d->lock);
	if (d->suspending != DNVME_KEEP) {
		*reason = "the device is being suspended; try again";
		r = -EBUSY;
	} else if (leg->prealloc.state != DNVME_PREALLOC_COMPLETE) {
		leg->prealloc = (struct dnvme_prealloc_pos){ state, block, leg->thin.generation };
		mod_delayed_work(dnvme_prealloc_wq, &leg->prealloc_work, 0);
	}
	spin_unlock_irq(&d->lock);
	return r;
}

int dnvme_prealloc_start(struct dnvme_leg *leg, sector_t sector, const char **reason)
{
	if (sector >= leg->dnvme->geo.leg_len) {
		*reason = "the start is beyond the end of the leg";
		return -EINVAL;
	}
	return dnvme_prealloc_set(leg, DNVME_PREALLOC_RUNNING, sector >> leg->dnvme->thin_shift,
				  reason);
}

int dnvme_prealloc_finish(struct dnvme_leg *leg, sector_t sectors, const char **reason)
{
	if (sectors < leg->dnvme->geo.leg_len) {
		*reason = "the leg is larger than that";
		return -EINVAL;
	}
	return dnvme_prealloc_set(leg, DNVME_PREALLOC_COMMITTING, 0, reason);
}

char dnvme_prealloc_letter(const struct dnvme_leg *leg)
{
	static const char letters[] = {
		[DNVME_PREALLOC_IDLE] = DNVME_PREALLOCATION_IDLE,
		[DNVME_PREALLOC_RUNNING] = DNVME_PREALLOCATION_RUNNING,
		[DNVME_PREALLOC_ENDED] = DNVME_PREALLOCATION_ENDED,
		[DNVME_PREALLOC_COMMITTING] = DNVME_PREALLOCATION_RUNNING,
		[DNVME_PREALLOC_COMPLETE] = DNVME_PREALLOCATION_COMPLETE,
	};

	lockdep_assert_held(&leg->dnvme->lock);
	return letters[leg->prealloc.state];
}

void dnvme_prealloc_init_leg(struct dnvme_leg *leg)
{
	INIT_DELAYED_WORK(&leg->prealloc_work, dnvme_prealloc_work);
}

void dnvme_prealloc_reset(struct dnvme_leg *leg)
{
	lockdep_assert_held(&leg->dnvme->lock);
	leg->prealloc = (struct dnvme_prealloc_pos){ DNVME_PREALLOC_IDLE };
}

void dnvme_prealloc_stop(struct dnvme_leg *leg)
{
	if (!dnvme_option_given(&leg->dnvme->spec.opts, DNVME_OPTION_PREALLOCATE))
		return;
	cancel_delayed_work_sync(&leg->prealloc_work);
	spin_lock_irq(&leg->dnvme->lock);
	dnvme_prealloc_reset(leg);
	spin_unlock_irq(&leg->dnvme->lock);
}

int dnvme_prealloc_init(void)
{
	dnvme_prealloc_wq = alloc_workqueue("dm-dnvme-prealloc", WQ_UNBOUND, 0);
	return dnvme_prealloc_wq ? 0 : -ENOMEM;
}

void dnvme_prealloc_exit(void)
{
	destroy_workqueue(dnvme_prealloc_wq);
}
