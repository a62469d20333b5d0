// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bio.h>
#include <linux/blkdev.h>
#include <linux/gfp.h>
#include <linux/slab.h>

#include "admission.h"
#include "cycles.h"
#include "lease.h"
#include "trace.h"

/* Longest interval between probes of an expired leg. */
#define RETRY_NS NSEC_PER_SEC
/* Resolution of idle_time when there is no lease. */
#define IDLE_PERIOD_NS (NSEC_PER_SEC / 16)

/* A read of one logical block from one device. */
struct dnvme_probe {
	/* Constant after construction. */
	struct dnvme_leg *leg;
	struct dm_dev *dev;
	bool own_dev;		/* @dev is from the probe list, not the leg's */
	sector_t sector;

	bool busy;		/* this and the next two: dnvme->lock */
	s64 sent_ns;
	s64 success_ns;		/* submission time of its last success */

	/* Owned by the probe I/O while @busy is set. */
	struct work_struct work;
	struct bio bio;
	struct bio_vec vec;
	struct page *page;	/* not shared: integrity checks may verify its data */
};

static struct dnvme_probe *dnvme_probes_end(const struct dnvme *d)
{
	return d->lease.probe + d->lease.nr_probes;
}

static bool dnvme_probes_idle(const struct dnvme *d)
{
	const struct dnvme_probe *probe;

	for (probe = d->lease.probe; probe < dnvme_probes_end(d); probe++)
		if (READ_ONCE(probe->busy))
			return false;
	return true;
}

/* A renewal time so far in the past that the lease has always expired. */
static s64 dnvme_expired_time(const struct dnvme *d)
{
	return -d->lease.ns - 1;
}

/* ---- Expiry and renewal -------------------------------------------------- */

void dnvme_lease_kick(struct dnvme *d)
{
	lockdep_assert_held(&d->lock);
	if (d->lease.on)
		mod_delayed_work(dnvme_wq, &d->lease.work, 0);
}

/*
 * The release work opens a renewed leg after it has submitted the held bios. It
 * also fails or pushes back the bios that an expiry leaves held during a
 * suspend.
 */
void dnvme_lease_update(struct dnvme_leg *leg, s64 now)
{
	struct dnvme *d = leg->dnvme;
	enum dnvme_leg_event event = dnvme_lease_covers(leg, now) ? DNVME_LEG_EV_RENEW :
								    DNVME_LEG_EV_EXPIRE;

	lockdep_assert_held(&d->lock);
	if (!dnvme_leg_apply(leg, event))
		return;
	if (event == DNVME_LEG_EV_EXPIRE) {
		dnvme_leg_close(leg);
		leg->expiries++;
		dnvme_lease_kick(d);
	}
	queue_work(dnvme_wq, &d->release_work);
	dnvme_event_raise(d);
}

static void dnvme_lease_update_now(struct dnvme_leg *leg)
{
	struct dnvme *d = leg->dnvme;
	unsigned long flags;

	spin_lock_irqsave(&d->lock, flags);
	dnvme_lease_update(leg, dnvme_lease_now());
	spin_unlock_irqrestore(&d->lock, flags);
}

/* Keep the timestamp monotonic: the caller may have been preempted. */
void dnvme_lease_record_sample(struct dnvme_leg *leg, s64 now)
{
	s64 old = READ_ONCE(leg->sample_ns);

	while (now > old && !try_cmpxchg64(&leg->sample_ns, &old, now))
		;
}

bool dnvme_lease_check(struct dnvme_leg *leg)
{
	const struct dnvme_lease *lease = &leg->dnvme->lease;
	u64 cycle = get_cycles();
	s64 now;

	if (READ_ONCE(leg->closed))
		return dnvme_break_admission();
	if (!lease->period_ns)
		return true;
	now = dnvme_lease_now();
	if (!dnvme_lease_covers(leg, now)) {
		dnvme_lease_update_now(leg);
		return dnvme_break_admission();
	}
	/* With confirm_reads every bio gets here, and must not write to the shared leg. */
	if (lease->confirms && now - READ_ONCE(leg->sample_ns) < lease->period_ns)
		return true;
	dnvme_lease_record_sample(leg, now);
	if (dnvme_lease_covers(leg, now + lease->period_ns) && dnvme_cycles_are_stable())
		WRITE_ONCE(leg->sample_cycles, cycle);
	return true;
}

u64 dnvme_idle_ms(const struct dnvme *d)
{
	s64 last = S64_MIN, now = dnvme_lease_now();
	const struct dnvme_leg *leg;

	if (!d->lease.period_ns)
		return 0;
	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		last = max(last, READ_ONCE(leg->sample_ns) + d->lease.period_ns);
	return div_s64(max_t(s64, now - last, 0), NSEC_PER_MSEC);
}

/*
 * The cmpxchg is not retried. A racing bio was submitted at about the same
 * time, and a lost update only shortens the lease.
 */
void dnvme_lease_renew(struct dnvme_leg *leg, s64 sent_ns)
{
	s64 old = READ_ONCE(leg->renewed_ns);

	if (sent_ns > old)
		cmpxchg64(&leg->renewed_ns, old, sent_ns);
	WRITE_ONCE(leg->renew_after_ns,
		   READ_ONCE(leg->renewed_ns) + leg->dnvme->lease.period_ns);
	if (READ_ONCE(leg->state) == DNVME_LEG_EXPIRED)
		dnvme_lease_update_now(leg);
}

/* ---- Probe submission and read confirmation ------------------------------ */

static bool dnvme_confirm_pending(const struct dnvme *d)
{
	return d->lease.wanted || !bio_list_empty(&d->leg->unconfirmed);
}

static bool dnvme_may_probe(const struct dnvme_leg *leg)
{
	return dnvme_state_admits(leg->dnvme->state) &&
	       (leg->state == DNVME_LEG_LIVE || leg->state == DNVME_LEG_EXPIRED);
}

static bool dnvme_probe_is_due(const struct dnvme_probe *probe, s64 now)
{
	const struct dnvme_lease *lease = &probe->leg->dnvme->lease;
	s64 success_ns = lease->by_traffic ? READ_ONCE(probe->leg->renewed_ns) : probe->success_ns;

	return probe->leg->state == DNVME_LEG_EXPIRED || now - success_ns >= lease->period_ns;
}

/*
 * Probes for read confirmation are sent in rounds. A round starts only when all
 * earlier probes have completed, so the slowest device sets the pace.
 */
static void dnvme_send_due_probes(struct dnvme *d, s64 now)
{
	bool round = dnvme_confirm_pending(d) && dnvme_probes_idle(d);
	struct dnvme_probe *probe;

	lockdep_assert_held(&d->lock);
	if (round)
		WRITE_ONCE(d->lease.wanted, false);
	for (probe = d->lease.probe; probe < dnvme_probes_end(d); probe++) {
		if (probe->busy || !dnvme_may_probe(probe->leg) ||
		    !(round || dnvme_probe_is_due(probe, now)))
			continue;
		probe->busy = true;
		probe->sent_ns = now;
		dnvme_leg_count(probe->leg, DNVME_PROBES, 0);
		queue_work(dnvme_wq, &probe->work);
	}
}

/* Send the probes that are due or that reads wait for, under dnvme->lock. */
static void dnvme_lease_probe(struct dnvme *d)
{
	if (d->lease.on)
		dnvme_send_due_probes(d, dnvme_lease_now());
}

void dnvme_confirm_request(struct dnvme *d)
{
	WRITE_ONCE(d->lease.wanted, true);
	dnvme_lease_probe(d);
}

/* A request that is lost in a race only delays the read: dnvme_confirm_wait() repeats it. */
void dnvme_confirm_begin(struct dnvme_leg *leg, struct bio *bio)
{
	struct dnvme *d = leg->dnvme;
	unsigned long flags;

	dnvme_bio_io(bio)->sent_ns = dnvme_lease_now();
	if (READ_ONCE(d->lease.wanted))
		return;
	spin_lock_irqsave(&d->lock, flags);
	dnvme_confirm_request(d);
	spin_unlock_irqrestore(&d->lock, flags);
}

void dnvme_confirm_wait(struct dnvme_leg *leg, struct bio *bio)
{
	bio_list_add(&leg->unconfirmed, bio);
	if (dnvme_probes_idle(leg->dnvme))
		dnvme_lease_probe(leg->dnvme);
}

/* A probe has completed: move the confirmed reads to @confirmed, and start the next round. */
static void dnvme_confirm_advance(struct dnvme_leg *leg, struct bio_list *confirmed)
{
	struct bio_list reads = leg->unconfirmed;
	struct bio *bio;

	bio_list_init(&leg->unconfirmed);
	while ((bio = bio_list_pop(&reads)))
		bio_list_add(dnvme_is_confirmed(leg, bio) ? confirmed : &leg->unconfirmed, bio);
	if (dnvme_confirm_pending(leg->dnvme))
		dnvme_lease_probe(leg->dnvme);
}

/* ---- Probe I/O and the lease timer --------------------------------------- */

/* With a probe list, the lease runs from the oldest of the devices' last successes. */
static s64 dnvme_oldest_success(const struct dnvme *d)
{
	const struct dnvme_probe *probe;
	s64 oldest = S64_MAX;

	for (probe = d->lease.probe; probe < dnvme_probes_end(d); probe++)
		oldest = min(oldest, probe->success_ns);
	return oldest;
}

static void dnvme_probe_succeeded(struct dnvme_probe *probe)
{
	struct dnvme_leg *leg = probe->leg;
	struct dnvme *d = leg->dnvme;

	lockdep_assert_held(&d->lock);
	probe->success_ns = probe->sent_ns;
	if (!d->lease.by_traffic)
		WRITE_ONCE(leg->renewed_ns, dnvme_oldest_success(d));
	else if (probe->sent_ns > READ_ONCE(leg->renewed_ns))
		WRITE_ONCE(leg->renewed_ns, probe->sent_ns);
}

/*
 * Expire the lease, so that unconfirmed reads become held bios. Otherwise they
 * would block a suspend.
 */
static void dnvme_probe_failed(struct dnvme_probe *probe)
{
	probe->success_ns = dnvme_expired_time(probe->leg->dnvme);
	WRITE_ONCE(probe->leg->renewed_ns, probe->success_ns);
}

/*
 * The target is accessed only under the lock. It may be destroyed as soon as no
 * probe is busy, the lock is free and the confirmed reads have completed.
 */
static void dnvme_probe_end_io(struct bio *bio)
{
	struct dnvme_probe *probe = bio->bi_private;
	struct dnvme_leg *leg = probe->leg;
	struct dnvme *d = leg->dnvme;
	s64 now = dnvme_lease_now();
	struct bio_list confirmed = BIO_EMPTY_LIST;
	blk_status_t error = bio->bi_status;
	unsigned long flags;

	bio_uninit(bio);
	spin_lock_irqsave(&d->lock, flags);
	trace_dnvme_probe(leg, probe->dev->bdev->bd_dev, blk_status_to_errno(error),
			  div_u64(now - probe->sent_ns, NSEC_PER_USEC));
	/* A gate never generates a medium error, so the read passed all gates. */
	if (!error || error == BLK_STS_MEDIUM)
		dnvme_probe_succeeded(probe);
	else if (d->lease.confirms)
		dnvme_probe_failed(probe);
	dnvme_lease_update(leg, now);
	probe->busy = false;
	dnvme_confirm_advance(leg, &confirmed);
	dnvme_leg_exit(leg);
	wake_up(&d->drain_wait);
	spin_unlock_irqrestore(&d->lock, flags);

	while ((bio = bio_list_pop(&confirmed)))
		bio_endio(bio);
}

/* Each probe has its own work item, so a blocking device does not delay the others. */
static void dnvme_probe_work(struct work_struct *work)
{
	struct dnvme_probe *probe = container_of(work, struct dnvme_probe, work);
	struct block_device *bdev = probe->dev->bdev;
	struct bio *bio = &probe->bio;

	bio_init(bio, bdev, &probe->vec, 1, REQ_OP_READ | REQ_SYNC);
	bio->bi_iter.bi_sector = probe->sector;
	bio->bi_end_io = dnvme_probe_end_io;
	bio->bi_private = probe;
	__bio_add_page(bio, probe->page, bdev_logical_block_size(bdev), 0);
	submit_bio(bio);
}

/*
 * Delay until the next timer run: a third of the lease, or less if a leg
 * expires earlier or has already expired.
 */
static s64 dnvme_lease_next_delay(const struct dnvme *d, s64 now)
{
	s64 delay = div_s64(d->lease.ns, 3);
	const struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		if (leg->state == DNVME_LEG_EXPIRED)
			delay = min_t(s64, delay, RETRY_NS);
		else if (leg->state == DNVME_LEG_LIVE)
			delay = min(delay, READ_ONCE(leg->renewed_ns) + d->lease.ns - now);
	}
	return max_t(s64, delay, NSEC_PER_MSEC);
}

static void dnvme_lease_work(struct work_struct *work)
{
	struct dnvme *d = container_of(work, struct dnvme, lease.work.work);
	struct dnvme_leg *leg;
	s64 now;

	spin_lock_irq(&d->lock);
	if (d->lease.on) {
		now = dnvme_lease_now();
		for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
			dnvme_lease_update(leg, now);
		dnvme_send_due_probes(d, now);
		mod_delayed_work(dnvme_wq, &d->lease.work,
				 nsecs_to_jiffies(dnvme_lease_next_delay(d, now)) + 1);
	}
	spin_unlock_irq(&d->lock);
}

/* ---- Start and end ------------------------------------------------------- */

/* The previous table may have admitted a bio just now. */
static void dnvme_reset_idle_time(struct dnvme *d)
{
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		WRITE_ONCE(leg->sample_ns, dnvme_lease_now());
}

void dnvme_lease_start(struct dnvme *d)
{
	dnvme_reset_idle_time(d);
	if (!d->lease.ns)
		return;
	spin_lock_irq(&d->lock);
	d->lease.on = true;
	dnvme_lease_kick(d);
	spin_unlock_irq(&d->lock);
}

/*
 * 1. Prevent the timer work from being queued again.
 * 2. Wait for the work to finish, so that no new probe is sent.
 * 3. Wait for the probes in flight.
 * 4. Wait until the last probe completion has dropped the lock.
 */
void dnvme_lease_stop(struct dnvme *d)
{
	if (!d->lease.ns)
		return;
	spin_lock_irq(&d->lock);
	d->lease.on = false;
	spin_unlock_irq(&d->lock);
	cancel_delayed_work_sync(&d->lease.work);
	wait_event(d->drain_wait, dnvme_probes_idle(d));
	spin_lock_irq(&d->lock);
	spin_unlock_irq(&d->lock);
}

static int dnvme_check_probe(struct dnvme *d, const struct dnvme_probe *probe)
{
	struct block_device *bdev = probe->dev->bdev;
	unsigned int block = bdev_logical_block_size(bdev);

	if (block > PAGE_SIZE || bdev_nr_bytes(bdev) < block) {
		d->ti->error = "Probe device is empty or its block size exceeds the page size";
		return -EINVAL;
	}
	return 0;
}

static void dnvme_init_probe(struct dnvme_probe *probe, struct dnvme_leg *leg)
{
	probe->leg = leg;
	probe->dev = leg->dev;
	probe->sector = leg->offset;
	probe->success_ns = leg->renewed_ns;
	INIT_WORK(&probe->work, dnvme_probe_work);
}

static int dnvme_open_probe_device(struct dnvme *d, struct dnvme_probe *probe, const char **name)
{
	int r;

	dnvme_init_probe(probe, d->leg);
	probe->sector = 0;
	probe->dev = NULL;
	r = dm_get_device(d->ti, *name, dm_table_get_mode(d->ti->table), &probe->dev);
	if (r) {
		d->ti->error = "Probe device cannot be opened";
		probe->dev = NULL;
		return r;
	}
	probe->own_dev = true;
	*name = probe->dev->name;
	return dnvme_check_probe(d, probe);
}

static int dnvme_open_probes(struct dnvme *d)
{
	struct dnvme_options *opts = &d->spec.opts;
	unsigned int i;
	int r = 0;

	for (i = 0; i < d->lease.nr_probes && !r; i++) {
		if (opts->nr_probes)
			r = dnvme_open_probe_device(d, &d->lease.probe[i], &opts->probe[i]);
		else
			dnvme_init_probe(&d->lease.probe[i], &d->leg[i]);
	}
	if (r)
		DMERR("probe device %s: %s", opts->probe[i - 1], d->ti->error);
	return r;
}

static void dnvme_init_legs_unlimited(struct dnvme *d)
{
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		leg->renew_after_ns = S64_MAX;
		leg->window = d->lease.window;
	}
}

/*
 * Set the validity of a clock sample. With confirm_reads the window is 0, so
 * that no read can bypass confirmation through the fast path.
 */
static void dnvme_init_sampling(struct dnvme_lease *lease, s64 period_ns)
{
	lease->period_ns = period_ns;
	lease->window = dnvme_cycles_are_stable() && !lease->confirms ?
			dnvme_ns_to_cycles(period_ns) : 0;
}

/* A leg has no valid lease before its first success. */
static void dnvme_init_legs_expired(struct dnvme *d)
{
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		leg->renewed_ns = dnvme_expired_time(d);
		if (d->lease.by_traffic)
			leg->renew_after_ns = S64_MIN;
		/* Make the first bio sample the clock, even if the counter is small. */
		leg->sample_cycles = get_cycles() - d->lease.window;
		leg->state = DNVME_LEG_EXPIRED;
		dnvme_leg_close(leg);
	}
}

static bool dnvme_alloc_probe_pages(struct dnvme *d)
{
	struct dnvme_probe *probe;

	for (probe = d->lease.probe; probe < dnvme_probes_end(d); probe++) {
		probe->page = alloc_page(GFP_KERNEL);
		if (!probe->page)
			return false;
	}
	return true;
}

int dnvme_lease_init(struct dnvme *d)
{
	const struct dnvme_options *opts = &d->spec.opts;
	struct dnvme_lease *lease = &d->lease;

	lease->window = U64_MAX;
	if (dnvme_option_given(opts, DNVME_OPTION_IDLE_TIME))
		dnvme_init_sampling(lease, IDLE_PERIOD_NS);
	dnvme_init_legs_unlimited(d);
	if (!opts->lease_ms)
		return 0;
	INIT_DELAYED_WORK(&lease->work, dnvme_lease_work);
	lease->ns = opts->lease_ms * (s64)NSEC_PER_MSEC;
	lease->confirms = dnvme_option_given(opts, DNVME_OPTION_CONFIRM_READS);
	dnvme_init_sampling(lease, lease->ns / 32);
	lease->by_traffic = !opts->nr_probes;
	lease->nr_probes = opts->nr_probes ?: d->geo.nr_legs;
	dnvme_init_legs_expired(d);
	lease->probe = kcalloc(lease->nr_probes, sizeof(*lease->probe), GFP_KERNEL);
	if (!lease->probe || !dnvme_alloc_probe_pages(d)) {
		d->ti->error = "Out of memory";
		return -ENOMEM;
	}
	return dnvme_open_probes(d);
}

void dnvme_lease_exit(struct dnvme *d)
{
	struct dnvme_probe *probe;

	if (!d->lease.probe)
		return;
	for (probe = d->lease.probe; probe < dnvme_probes_end(d); probe++) {
		if (probe->own_dev)
			dm_put_device(d->ti, probe->dev);
		if (probe->page)
			__free_page(probe->page);
	}
	kfree(d->lease.probe);
}
