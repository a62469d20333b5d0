// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bitmap.h>
#include <linux/slab.h>

#include "break.h"
#include "hold.h"
#include "thin.h"

struct workqueue_struct *dnvme_thin_wq;

static bool dnvme_thin_all_committed(const struct dnvme_thin_op *op)
{
	unsigned int block;

	for (block = op->first; block < op->end; block++)
		if (!dnvme_thin_is_committed(op->leg, block))
			return false;
	return true;
}

static bool dnvme_thin_overlaps(const struct dnvme_thin_op *op, unsigned int first,
				unsigned int end)
{
	return op->first < end && first < op->end;
}

static bool dnvme_thin_any_overlaps(const struct list_head *ops, unsigned int first,
				    unsigned int end)
{
	const struct dnvme_thin_op *op;

	list_for_each_entry(op, ops, link)
		if (dnvme_thin_overlaps(op, first, end))
			return true;
	return false;
}

static void dnvme_thin_add_unmap(struct dnvme_thin *thin, struct dnvme_thin_op *op)
{
	struct dnvme_thin_op *write;

	op->kind = DNVME_THIN_UNMAP;
	list_add_tail(&op->link, &thin->unmaps);
	if (dnvme_break_unmap())
		return;
	bitmap_clear(thin->committed, op->first, op->end - op->first);
	list_for_each_entry(write, &thin->writes, link)
		if (dnvme_thin_overlaps(write, op->first, op->end))
			write->kind = DNVME_THIN_RACED_WRITE;
}

static void dnvme_thin_add_write(struct dnvme_thin *thin, struct dnvme_thin_op *op)
{
	op->kind = dnvme_thin_any_overlaps(&thin->unmaps, op->first, op->end) ?
		   DNVME_THIN_RACED_WRITE : DNVME_THIN_WRITE;
	list_add_tail(&op->link, &thin->writes);
}

static bool dnvme_thin_fills_block(const struct bio *bio, unsigned int shift)
{
	sector_t block = (sector_t)1 << shift;

	return bio_op(bio) == REQ_OP_WRITE &&
	       round_up(bio->bi_iter.bi_sector, block) + block <= bio_end_sector(bio);
}

bool dnvme_thin_begin(struct dnvme_leg *leg, struct bio *bio, bool unmaps)
{
	unsigned int shift = leg->dnvme->thin_shift;
	struct dnvme_io *io = dnvme_bio_io(bio);
	struct dnvme_thin *thin = &leg->thin;
	struct dnvme_thin_op *op = &io->thin;
	unsigned long flags;
	bool waits;

	op->leg = leg;
	op->first = bio->bi_iter.bi_sector >> shift;
	op->end = ((bio_end_sector(bio) - 1) >> shift) + 1;
	op->is_rewrite = !unmaps && io->retryable && dnvme_thin_all_committed(op);
	op->needs_flush = !op->is_rewrite && dnvme_thin_fills_block(bio, shift);
	op->is_flushing = false;
	if (op->is_rewrite) {
		bio->bi_opf &= ~REQ_FUA;
		return true;
	}

	spin_lock_irqsave(&thin->lock, flags);
	waits = dnvme_thin_overlaps(op, thin->locked_first, thin->locked_end);
	if (waits)
		bio_list_add(&thin->waiting, dnvme_defer_bio(bio));
	else if (unmaps)
		dnvme_thin_add_unmap(thin, op);
	else
		dnvme_thin_add_write(thin, op);
	spin_unlock_irqrestore(&thin->lock, flags);
	return !waits;
}

/*
 * The test needs no barrier. If an unmap took effect before the rewrite, the
 * locks of dm-thin have ordered the clearing of the bits before this point.
 */
bool dnvme_thin_end(struct bio *bio, bool succeeded)
{
	struct dnvme_thin_op *op = &dnvme_bio_io(bio)->thin;
	struct dnvme_leg *leg = op->leg;
	unsigned long flags;
	bool durable = true;

	if (!leg)
		return true;
	if (op->is_rewrite) {
		durable = !succeeded || dnvme_thin_all_committed(op);
	} else {
		spin_lock_irqsave(&leg->thin.lock, flags);
		list_del(&op->link);
		if (succeeded && op->kind == DNVME_THIN_WRITE)
			bitmap_set(leg->thin.committed, op->first, op->end - op->first);
		spin_unlock_irqrestore(&leg->thin.lock, flags);
	}
	op->leg = NULL;
	return durable;
}

static void dnvme_thin_queue(struct dnvme_leg *leg, struct bio *bio)
{
	unsigned long flags;

	spin_lock_irqsave(&leg->thin.lock, flags);
	bio_list_add(&leg->thin.repeats, dnvme_defer_bio(bio));
	queue_work(dnvme_thin_wq, &leg->thin.repeat_work);
	spin_unlock_irqrestore(&leg->thin.lock, flags);
}

void dnvme_thin_repeat(struct dnvme_leg *leg, struct bio *bio)
{
	bio->bi_opf |= REQ_FUA;
	dnvme_thin_queue(leg, bio);
}

bool dnvme_thin_flush(struct bio *bio)
{
	struct dnvme_thin_op *op = &dnvme_bio_io(bio)->thin;

	if (!op->leg || !op->needs_flush || op->is_flushing)
		return false;
	op->is_flushing = true;
	dnvme_restore_bio(op->leg, bio);
	bio->bi_opf = REQ_OP_WRITE | REQ_SYNC | REQ_PREFLUSH;
	bio->bi_iter.bi_size = 0;
	dnvme_thin_queue(op->leg, bio);
	return true;
}

void dnvme_thin_flush_failed(struct bio *bio)
{
	struct dnvme_io *io = dnvme_bio_io(bio);

	if (!io->thin.leg || !io->thin.is_flushing)
		return;
	io->thin.is_flushing = false;
	bio->bi_opf = io->opf;
}

static void dnvme_thin_repeat_work(struct work_struct *work)
{
	struct dnvme_thin *thin = container_of(work, struct dnvme_thin, repeat_work);
	struct bio_list bios;
	struct bio *bio;

	spin_lock_irq(&thin->lock);
	bios = thin->repeats;
	bio_list_init(&thin->repeats);
	spin_unlock_irq(&thin->lock);

	while ((bio = bio_list_pop(&bios)))
		dnvme_submit_deferred(bio);
}

bool dnvme_thin_trylock(struct dnvme_leg *leg, unsigned int first, unsigned int end)
{
	struct dnvme_thin *thin = &leg->thin;
	bool locked;

	if (dnvme_break_exclusion())
		return true;
	spin_lock_irq(&thin->lock);
	locked = !dnvme_thin_any_overlaps(&thin->writes, first, end);
	if (locked) {
		thin->locked_first = first;
		thin->locked_end = end;
	}
	spin_unlock_irq(&thin->lock);
	return locked;
}

void dnvme_thin_unlock(struct dnvme_leg *leg, struct bio_list *waiting)
{
	struct dnvme_thin *thin = &leg->thin;

	spin_lock_irq(&thin->lock);
	thin->locked_first = 0;
	thin->locked_end = 0;
	*waiting = thin->waiting;
	bio_list_init(&thin->waiting);
	spin_unlock_irq(&thin->lock);
}

bool dnvme_thin_is_mapped(struct dnvme_leg *leg, unsigned int block)
{
	bool mapped;

	spin_lock_irq(&leg->thin.lock);
	mapped = dnvme_thin_is_committed(leg, block) || test_bit(block, leg->thin.mapped);
	spin_unlock_irq(&leg->thin.lock);
	return mapped;
}

void dnvme_thin_set_committed(struct dnvme_leg *leg, unsigned int generation, unsigned int first,
			      unsigned int nr)
{
	spin_lock_irq(&leg->thin.lock);
	if (leg->thin.generation == generation)
		bitmap_set(leg->thin.committed, first, nr);
	spin_unlock_irq(&leg->thin.lock);
}

/*
 * A fence can end the pause while writes are in flight, and the owner of the
 * pause can still take its snapshot after they have drained. These writes must
 * therefore not set bits.
 */
void dnvme_thin_invalidate(struct dnvme_leg *leg)
{
	struct dnvme_thin *thin = &leg->thin;
	struct dnvme_thin_op *write;

	lockdep_assert_held(&leg->dnvme->lock);
	if (!thin->committed)
		return;
	spin_lock(&thin->lock);
	if (thin->mapped)
		bitmap_or(thin->mapped, thin->mapped, thin->committed, thin->nr_blocks);
	bitmap_zero(thin->committed, thin->nr_blocks);
	list_for_each_entry(write, &thin->writes, link)
		write->kind = DNVME_THIN_RACED_WRITE;
	thin->generation++;
	spin_unlock(&thin->lock);
}

void dnvme_thin_forget(struct dnvme_leg *leg)
{
	if (leg->thin.committed)
		bitmap_zero(leg->thin.committed, leg->thin.nr_blocks);
	if (leg->thin.mapped)
		bitmap_zero(leg->thin.mapped, leg->thin.nr_blocks);
}

int dnvme_thin_init_leg(struct dnvme_leg *leg)
{
	const struct dnvme *d = leg->dnvme;
	struct dnvme_thin *thin = &leg->thin;

	if (!d->thin_shift)
		return 0;
	spin_lock_init(&thin->lock);
	INIT_LIST_HEAD(&thin->writes);
	INIT_LIST_HEAD(&thin->unmaps);
	INIT_WORK(&thin->repeat_work, dnvme_thin_repeat_work);
	thin->nr_blocks = ((d->geo.leg_len - 1) >> d->thin_shift) + 1;
	thin->committed = kvcalloc(BITS_TO_LONGS(thin->nr_blocks), sizeof(long), GFP_KERNEL);
	if (!thin->committed)
		return -ENOMEM;
	if (!dnvme_option_given(&d->spec.opts, DNVME_OPTION_PREALLOCATE))
		return 0;
	thin->mapped = kvcalloc(BITS_TO_LONGS(thin->nr_blocks), sizeof(long), GFP_KERNEL);
	return thin->mapped ? 0 : -ENOMEM;
}

void dnvme_thin_exit_leg(struct dnvme_leg *leg)
{
	if (!leg->thin.committed)
		return;
	cancel_work_sync(&leg->thin.repeat_work);
	kvfree(leg->thin.committed);
	kvfree(leg->thin.mapped);
}
