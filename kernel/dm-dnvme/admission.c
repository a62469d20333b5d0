// SPDX-License-Identifier: GPL-2.0-only

#include <linux/jiffies.h>

#include "admission.h"
#include "trace.h"

#define DNVME_EVENTS_PER_SECOND 10

struct workqueue_struct *dnvme_wq;

/* ---- In-flight counters and leg state ------------------------------------ */

static unsigned long dnvme_sum_exited(const struct dnvme_leg_cpu *counts)
{
	unsigned long sum = READ_ONCE(counts->exited);
	unsigned int kind;

	for (kind = 0; kind < DNVME_NR_IO_KINDS; kind++)
		sum += READ_ONCE(counts->traffic[kind].refused);
	return sum;
}

static unsigned long dnvme_sum_entered(const struct dnvme_leg_cpu *counts)
{
	unsigned long sum = 0;
	unsigned int kind;

	for (kind = 0; kind < DNVME_NR_IO_KINDS; kind++)
		sum += READ_ONCE(counts->traffic[kind].entered);
	return sum;
}

unsigned int dnvme_leg_in_flight(const struct dnvme_leg *leg)
{
	unsigned long sum = 0;
	int cpu;

	for_each_possible_cpu(cpu)
		sum -= dnvme_sum_exited(per_cpu_ptr(leg->cpu, cpu));
	smp_rmb(); /* (D) pairs with (A): a bio enters before it exits */
	for_each_possible_cpu(cpu)
		sum += dnvme_sum_entered(per_cpu_ptr(leg->cpu, cpu));
	return sum;
}

unsigned int dnvme_in_flight(const struct dnvme *d)
{
	const struct dnvme_leg *leg;
	unsigned int sum = 0;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		sum += dnvme_leg_in_flight(leg);
	return sum;
}

/*
 * Move @bios to the head of the held list. They arrived before any bio that a
 * release has not submitted yet.
 */
static void dnvme_hold_first(struct dnvme_leg *leg, struct bio_list *bios)
{
	unsigned int count = bio_list_size(bios);

	bio_list_merge_head(&leg->held_bios, bios);
	bio_list_init(bios);
	leg->held += count;
	leg->held_total += count;
}

void dnvme_leg_close(struct dnvme_leg *leg)
{
	WRITE_ONCE(leg->window, 0);
	WRITE_ONCE(leg->closed, true);
	smp_mb(); /* (B) pairs with (A) and (C) in admission.h */
	dnvme_hold_first(leg, &leg->unconfirmed);
	dnvme_hold_first(leg, &leg->parked);
}

void dnvme_leg_open(struct dnvme_leg *leg)
{
	WRITE_ONCE(leg->closed, false);
	WRITE_ONCE(leg->window, leg->dnvme->lease.window);
}

bool dnvme_leg_refuse(struct dnvme_leg *leg, enum dnvme_io_kind kind, unsigned int bytes)
{
	struct dnvme_traffic __percpu *traffic = &leg->cpu->traffic[kind];

	this_cpu_sub(traffic->bytes, bytes);
	this_cpu_inc(traffic->refused);
	dnvme_leg_notify_exit(leg);
	return false;
}

bool dnvme_leg_apply(struct dnvme_leg *leg, enum dnvme_leg_event event)
{
	enum dnvme_leg_state old = leg->state;

	lockdep_assert_held(&leg->dnvme->lock);
	WRITE_ONCE(leg->state, dnvme_leg_next(old, event));
	if (leg->state == old)
		return false;
	trace_dnvme_leg_state(leg, event, old);
	return true;
}

/* ---- Drain completion and dm events -------------------------------------- */

static bool dnvme_drain_finished(const struct dnvme *d)
{
	return READ_ONCE(d->receipt) == DNVME_UNDRAINED && !dnvme_in_flight(d);
}

/* Slow path for a bio that exits a closed leg: a drain may be waiting for it. */
void dnvme_leg_wake_drain(struct dnvme_leg *leg)
{
	struct dnvme *d = leg->dnvme;

	wake_up(&d->drain_wait);
	if (dnvme_drain_finished(d))
		dnvme_event_raise(d);
}

void dnvme_update_receipt(struct dnvme *d)
{
	spin_lock_irq(&d->lock);
	if (dnvme_drain_finished(d))
		WRITE_ONCE(d->receipt, DNVME_DRAINED);
	spin_unlock_irq(&d->lock);
}

static void dnvme_event_work(struct work_struct *work)
{
	struct dnvme *d = container_of(work, struct dnvme, event_work.work);

	dnvme_update_receipt(d);
	WRITE_ONCE(d->last_event, jiffies);
	dm_table_event(d->ti->table);
}

/*
 * An event that is raised while another is pending is merged with it. Nothing
 * is lost, because the woken process reads the current status.
 */
void dnvme_event_raise(struct dnvme *d)
{
	unsigned long ready = READ_ONCE(d->last_event) + HZ / DNVME_EVENTS_PER_SECOND;
	unsigned long delay = time_before(jiffies, ready) ? ready - jiffies : 0;

	queue_delayed_work(dnvme_wq, &d->event_work, delay);
}

void dnvme_event_init(struct dnvme *d)
{
	INIT_DELAYED_WORK(&d->event_work, dnvme_event_work);
	d->last_event = jiffies - HZ;
}

void dnvme_event_exit(struct dnvme *d)
{
	cancel_delayed_work_sync(&d->event_work);
}
