// SPDX-License-Identifier: GPL-2.0-only

#include <linux/blkdev.h>

#include "admission.h"
#include "hold.h"
#include "lease.h"
#include "stats.h"

enum action {
	ADMIT,		/* the leg was opened in the meantime */
	WOULD_BLOCK,
	KEEP,
	PUSH_BACK,
	FAIL,
};

static enum dnvme_disposition dnvme_leg_disposition(const struct dnvme_leg *leg)
{
	return dnvme_disposition(leg->dnvme->state, leg->state);
}

/*
 * A suspend waits for held bios, so they must be failed or pushed back. Only a
 * noflush suspend accepts a push-back. Bios held by a fence fail even then,
 * because they must never be mapped again.
 */
static bool dnvme_must_fail(const struct dnvme_leg *leg)
{
	const struct dnvme *d = leg->dnvme;

	if (dnvme_leg_disposition(leg) == DNVME_IS_FAILED || d->fails_all)
		return true;
	if (dnvme_leg_disposition(leg) == DNVME_IS_ADMITTED || d->suspending == DNVME_KEEP)
		return false;
	return d->suspending == DNVME_FAIL || !dnvme_state_keeps_held(d->state);
}

/*
 * Push back only while dm core still has the noflush suspend in progress. After
 * an interrupted suspend, dm core would turn a push-back into an I/O error, so
 * the bio stays held until presuspend_undo.
 */
static bool dnvme_may_push_back(const struct dnvme_leg *leg)
{
	const struct dnvme *d = leg->dnvme;

	return dnvme_leg_disposition(leg) == DNVME_IS_HELD && d->suspending == DNVME_PUSH_BACK &&
	       dm_noflush_suspending(d->ti);
}

/*
 * BLK_STS_AGAIN is safe only for a bio that is not polled. dm core resubmits a
 * polled bio that ends with this status, and then accesses it again when it may
 * already be freed (dm_io_complete() in 6.1 and 6.12).
 */
static bool dnvme_may_return_again(const struct bio *bio)
{
	return (bio->bi_opf & (REQ_NOWAIT | REQ_POLLED)) == REQ_NOWAIT;
}

static enum action dnvme_hold_decide(const struct dnvme_leg *leg, const struct bio *bio)
{
	if (!leg->closed)
		return ADMIT;
	if (dnvme_must_fail(leg))
		return FAIL;
	if (dnvme_may_return_again(bio))
		return WOULD_BLOCK;
	return dnvme_may_push_back(leg) ? PUSH_BACK : KEEP;
}

static void dnvme_hold_enqueue(struct dnvme_leg *leg, struct bio *bio)
{
	dnvme_bio_io(bio)->has_data = false;
	if (dnvme_break_order())
		bio_list_add_head(&leg->held_bios, dnvme_defer_bio(bio));
	else
		bio_list_add(&leg->held_bios, dnvme_defer_bio(bio));
	leg->held++;
	leg->held_total++;
}

/*
 * Read the clock and update the lease state, because the lease may have expired
 * since the leg was released or since the previous bio. Returns the time, or 0
 * if neither a lease nor idle_time needs it.
 */
static s64 dnvme_sample_clock(struct dnvme_leg *leg)
{
	const struct dnvme_lease *lease = &leg->dnvme->lease;
	s64 now = lease->period_ns ? dnvme_lease_now() : 0;

	if (lease->ns)
		dnvme_lease_update(leg, now);
	return now;
}

static void dnvme_admit_bio(struct dnvme_leg *leg, struct bio *bio, s64 now)
{
	dnvme_lease_record_sample(leg, now);
	dnvme_bio_io(bio)->sent_ns = now;
	dnvme_bio_io(bio)->leg = leg;
	dnvme_leg_count(leg, dnvme_io_kind(bio), bio->bi_iter.bi_size);
	if (dnvme_must_confirm(leg, bio))
		dnvme_confirm_request(leg->dnvme);
}

static int dnvme_hold_finish(enum action action, struct bio *bio)
{
	switch (action) {
	case ADMIT:
		return DM_MAPIO_REMAPPED;
	case PUSH_BACK:
		return DM_MAPIO_REQUEUE;
	case WOULD_BLOCK:
		bio_wouldblock_error(bio);
		break;
	case FAIL:
		bio_io_error(bio);
		break;
	case KEEP:
		break;
	}
	return DM_MAPIO_SUBMITTED;
}

int dnvme_hold_bio(struct dnvme_leg *leg, struct bio *bio)
{
	enum action action;
	unsigned long flags;
	s64 now;

	dnvme_bio_io(bio)->leg = NULL;
	dnvme_bio_io(bio)->arrived = jiffies;
	spin_lock_irqsave(&leg->dnvme->lock, flags);
	now = dnvme_sample_clock(leg);
	action = dnvme_hold_decide(leg, bio);
	if (action == ADMIT)
		dnvme_admit_bio(leg, bio, now);
	else if (action == KEEP)
		dnvme_hold_enqueue(leg, bio);
	spin_unlock_irqrestore(&leg->dnvme->lock, flags);
	return dnvme_hold_finish(action, bio);
}

void dnvme_restore_bio(struct dnvme_leg *leg, struct bio *bio)
{
	struct dnvme_io *io = dnvme_bio_io(bio);

	bio->bi_bdev = leg->dev->bdev;
	bio->bi_flags = io->flags;
	/* The block layer clears REQ_FUA if the leg had no write cache then. */
	bio->bi_opf |= io->opf & REQ_FUA;
	bio->bi_iter = io->iter;
	bio->bi_status = BLK_STS_OK;
	/* A lower layer that split the bio has consumed this count. */
	atomic_set(&bio->__bi_remaining, 1);
}

int dnvme_hold_failed(struct dnvme_leg *leg, struct bio *bio)
{
	struct dnvme *d = leg->dnvme;
	int action = DM_ENDIO_INCOMPLETE;
	unsigned long flags;

	spin_lock_irqsave(&d->lock, flags);
	if (!d->hold_on_error) {
		dnvme_leg_exit(leg);
		spin_unlock_irqrestore(&d->lock, flags);
		return DM_ENDIO_DONE;
	}
	dnvme_bio_io(bio)->is_last_try = false;
	dnvme_leg_apply(leg, DNVME_LEG_EV_ERROR);
	dnvme_leg_close(leg);
	if (dnvme_must_fail(leg)) {
		action = DM_ENDIO_DONE;
	} else if (dnvme_may_push_back(leg)) {
		action = DM_ENDIO_REQUEUE;
	} else {
		dnvme_restore_bio(leg, bio);
		dnvme_hold_enqueue(leg, bio);
	}
	/*
	 * Hold the bio before it exits the leg. Otherwise a fence could see it
	 * neither in flight nor held, and the gate could be opened again. Do
	 * everything under the lock, because the target may be destroyed as
	 * soon as the bio can be failed.
	 *
	 * Bios that a release has not submitted yet must not block a suspend.
	 * The release work takes care of them.
	 */
	if (leg->held)
		queue_work(dnvme_wq, &d->release_work);
	dnvme_event_raise(d);
	dnvme_leg_exit(leg);
	spin_unlock_irqrestore(&d->lock, flags);
	return action;
}

/*
 * As above. A leg that admits bios but is still closed is being released, and
 * would submit a held bio again at once.
 */
int dnvme_park_failed(struct dnvme_leg *leg, struct bio *bio)
{
	struct dnvme *d = leg->dnvme;
	int action = DM_ENDIO_INCOMPLETE;
	unsigned long flags;

	spin_lock_irqsave(&d->lock, flags);
	if (dnvme_must_fail(leg) || d->suspending == DNVME_FAIL) {
		action = DM_ENDIO_DONE;
	} else if (d->suspending == DNVME_PUSH_BACK && dm_noflush_suspending(d->ti)) {
		action = DM_ENDIO_REQUEUE;
	} else {
		dnvme_restore_bio(leg, bio);
		dnvme_bio_io(bio)->has_data = false;
		bio_list_add(&leg->parked, dnvme_defer_bio(bio));
		if (dnvme_leg_disposition(leg) != DNVME_IS_ADMITTED)
			dnvme_leg_close(leg);
		dnvme_event_raise(d);
	}
	dnvme_leg_exit(leg);
	spin_unlock_irqrestore(&d->lock, flags);
	return action;
}

/* As above, the read is queued before it exits the leg, and all under the lock. */
int dnvme_hold_unconfirmed_read(struct dnvme_leg *leg, struct bio *bio)
{
	struct dnvme *d = leg->dnvme;
	int action = DM_ENDIO_DONE;
	unsigned long flags;

	spin_lock_irqsave(&d->lock, flags);
	if (!dnvme_is_confirmed(leg, bio)) {
		action = DM_ENDIO_INCOMPLETE;
		dnvme_bio_io(bio)->leg = NULL;
		dnvme_bio_io(bio)->has_data = true;
		dnvme_confirm_wait(leg, bio);
		if (leg->closed) {
			dnvme_leg_close(leg);	/* moves the read to the held bios */
			queue_work(dnvme_wq, &d->release_work);
		}
	}
	dnvme_leg_exit(leg);
	spin_unlock_irqrestore(&d->lock, flags);
	return action;
}

int dnvme_hold_on_error(struct dnvme *d)
{
	if (!d->can_retry)
		return -EINVAL;
	spin_lock_irq(&d->lock);
	d->hold_on_error = true;
	dnvme_options_hold_on_error(&d->spec.opts);
	spin_unlock_irq(&d->lock);
	return 0;
}

unsigned int dnvme_held(const struct dnvme *d)
{
	const struct dnvme_leg *leg;
	unsigned int held = 0;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		held += leg->held;
	return held;
}

void dnvme_held_take(struct dnvme_leg *leg, struct bio_list *bios)
{
	lockdep_assert_held(&leg->dnvme->lock);
	bio_list_merge(bios, &leg->held_bios);
	bio_list_init(&leg->held_bios);
	leg->held = 0;
}

void dnvme_held_take_all(struct dnvme *d, struct bio_list *bios)
{
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		dnvme_held_take(leg, bios);
}

bool dnvme_held_reconcile(struct dnvme *d, struct dnvme_completions *done)
{
	struct dnvme_leg *leg;
	bool release = false;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		if (dnvme_leg_disposition(leg) != DNVME_IS_ADMITTED)
			dnvme_leg_close(leg);
		else if (leg->held)
			release = true;
		else
			dnvme_leg_open(leg);
		if (dnvme_must_fail(leg))
			dnvme_held_take(leg, &done->failing);
		else if (dnvme_may_push_back(leg))
			dnvme_held_take(leg, &done->requeue);
	}
	return release;
}

static unsigned int dnvme_fail_bios(struct dnvme *d, struct bio_list *bios)
{
	unsigned int failed = 0;
	struct bio *bio;

	while ((bio = bio_list_pop(bios))) {
		bio_io_error(bio);
		failed++;
	}
	if (failed)
		DMWARN_LIMIT("%s: failed %u held bios", dnvme_name(d), failed);
	return failed;
}

static void dnvme_reverse_bios(struct bio_list *bios)
{
	struct bio_list forward = *bios;
	struct bio *bio;

	bio_list_init(bios);
	while ((bio = bio_list_pop(&forward)))
		bio_list_add_head(bios, bio);
}

/*
 * Push back the newest bio first, because dm core adds each bio to the head of
 * its list. The loop does not yield: dm core's worker would take the newest bio
 * and return it behind the others. Preemption can still cause that reordering.
 * It is harmless, because all these bios are in flight at the same time.
 */
static void dnvme_push_back_bios(struct bio_list *bios)
{
	struct bio *bio;

	dnvme_reverse_bios(bios);
	while ((bio = bio_list_pop(bios))) {
		bio->bi_status = BLK_STS_DM_REQUEUE;
		bio_endio(bio);
	}
}

unsigned int dnvme_held_complete(struct dnvme *d, struct dnvme_completions *done)
{
	dnvme_push_back_bios(&done->requeue);
	return dnvme_fail_bios(d, &done->failing);
}

/*
 * Check write_ttl_ms. A flush is a write without sectors and never expires.
 * dm_start_time_ns_from_clone() is not used, because it wraps every 71 minutes.
 */
static bool dnvme_write_expired(const struct dnvme *d, struct bio *bio)
{
	return d->write_ttl && op_is_write(bio_op(bio)) && bio_sectors(bio) &&
	       jiffies - dnvme_bio_io(bio)->arrived > d->write_ttl;
}

/*
 * Dequeue the oldest held bio that may be submitted. Expired writes are moved
 * to @failing, and reads that have their data to leg->unconfirmed. When the
 * list is empty, open the leg and return NULL.
 */
static struct bio *dnvme_next_held(struct dnvme_leg *leg, struct bio_list *failing)
{
	struct bio *bio;

	while ((bio = bio_list_pop(&leg->held_bios))) {
		leg->held--;
		if (dnvme_write_expired(leg->dnvme, bio))
			bio_list_add(failing, bio);
		else if (dnvme_bio_io(bio)->has_data)
			dnvme_confirm_wait(leg, bio);
		else
			return bio;
	}
	dnvme_leg_open(leg);
	return NULL;
}

/* Dequeue and admit the next bio to submit. Returns NULL if there is none. */
static struct bio *dnvme_admit_next(struct dnvme_leg *leg, struct bio_list *failing)
{
	s64 now = dnvme_sample_clock(leg);
	struct bio *bio;

	lockdep_assert_held(&leg->dnvme->lock);
	if (dnvme_leg_disposition(leg) != DNVME_IS_ADMITTED)
		return NULL;
	bio = dnvme_next_held(leg, failing);
	if (bio)
		dnvme_admit_bio(leg, bio, now);
	return bio;
}

static void dnvme_release_leg(struct dnvme *d, struct dnvme_leg *leg)
{
	struct bio_list failing = BIO_EMPTY_LIST;
	struct bio *bio;

	do {
		spin_lock_irq(&d->lock);
		bio = dnvme_admit_next(leg, &failing);
		spin_unlock_irq(&d->lock);
		if (bio)
			dnvme_submit_deferred(bio);
		dnvme_fail_bios(d, &failing);
		cond_resched();
	} while (bio);
}

void dnvme_release_work(struct work_struct *work)
{
	struct dnvme *d = container_of(work, struct dnvme, release_work);
	struct dnvme_completions done = DNVME_COMPLETIONS_INIT;
	struct dnvme_leg *leg;

	spin_lock_irq(&d->lock);
	dnvme_held_reconcile(d, &done);
	spin_unlock_irq(&d->lock);
	if (dnvme_held_complete(d, &done))
		dnvme_event_raise(d);

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		dnvme_release_leg(d, leg);
}

void dnvme_hold_suspend(struct dnvme *d, bool noflush, struct dnvme_completions *done)
{
	lockdep_assert_held(&d->lock);
	d->suspending = noflush ? DNVME_PUSH_BACK : DNVME_FAIL;
	dnvme_held_reconcile(d, done);
	bio_list_merge(noflush ? &done->requeue : &done->failing, &d->leg->parked);
	bio_list_init(&d->leg->parked);
}

void dnvme_hold_resume(struct dnvme *d)
{
	spin_lock_irq(&d->lock);
	d->suspending = DNVME_KEEP;
	spin_unlock_irq(&d->lock);
}
