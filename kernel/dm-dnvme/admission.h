/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Admission of bios to a leg, in-flight accounting and dm events.
 *
 * The I/O path increments a counter and then reads leg->closed. The closing
 * path sets leg->closed and then sums the counters. Both have a full barrier
 * between the two steps, so at least one of them sees the other's write. No bio
 * can therefore be admitted without being counted by the drain.
 *
 *	dnvme_leg_enter()		dnvme_leg_close()
 *	  entered++			  closed = true
 *	  smp_mb() (A)			  smp_mb() (B)
 *	  if (closed) refuse		  sum(entered) - sum(exited)
 *
 * The counters are per CPU and never decrease. The exits are summed before the
 * entries, so a bio whose exit is counted also has its entry counted. The
 * difference may be too high during concurrent I/O, but it is never too low.
 */
#ifndef DNVME_ADMISSION_H
#define DNVME_ADMISSION_H

#include <linux/compiler.h>
#include <linux/timex.h>

#include "break.h"
#include "dnvme.h"

void dnvme_leg_wake_drain(struct dnvme_leg *leg);

/* Undo dnvme_leg_count() for a bio that is not admitted. Returns false. */
bool dnvme_leg_refuse(struct dnvme_leg *leg, enum dnvme_io_kind kind, unsigned int bytes);

static inline void dnvme_leg_count(struct dnvme_leg *leg, enum dnvme_io_kind kind,
				   unsigned int bytes)
{
	struct dnvme_traffic __percpu *traffic = &leg->cpu->traffic[kind];

	this_cpu_inc(traffic->entered);
	this_cpu_add(traffic->bytes, bytes);
}

/*
 * Lockless read of one machine word on the I/O fast path. READ_ONCE() would
 * keep the compiler from comparing the word directly in memory.
 */
#define dnvme_read_racy(word) data_race(word)

static inline void dnvme_leg_notify_exit(struct dnvme_leg *leg)
{
	/*
	 * (C) Order the counter update before the read of leg->closed. A task
	 * that closes the leg later sees the update, and a task that closed it
	 * earlier is woken. Pairs with (B) in dnvme_leg_close() and with the
	 * barrier in dnvme_set_receipt().
	 */
	smp_mb();
	if (unlikely(dnvme_read_racy(leg->closed)))
		dnvme_leg_wake_drain(leg);
}

static inline void dnvme_leg_exit(struct dnvme_leg *leg)
{
	this_cpu_inc(leg->cpu->exited);
	dnvme_leg_notify_exit(leg);
}

/* Admit one bio unless the leg is closed. Returns true if it was admitted. */
static inline bool dnvme_leg_enter(struct dnvme_leg *leg, enum dnvme_io_kind kind,
				   unsigned int bytes)
{
	dnvme_leg_count(leg, kind, bytes);
	smp_mb(); /* (A) pairs with (B) in dnvme_leg_close() */
	if (likely(!dnvme_read_racy(leg->closed) || dnvme_break_admission()))
		return true;
	return dnvme_leg_refuse(leg, kind, bytes);
}

/*
 * Return true if the last clock sample is recent enough to admit a bio (see
 * lease.h). A closed leg has a window of 0, so its bios take the slow path
 * without being counted and refused first.
 */
static inline bool dnvme_leg_sample_valid(const struct dnvme_leg *leg)
{
	return get_cycles() - dnvme_read_racy(leg->sample_cycles) < dnvme_read_racy(leg->window);
}

/*
 * Number of bios in flight. The result is never too low. It is exact once the
 * leg is closed and no bio is between being counted and being refused.
 */
unsigned int dnvme_leg_in_flight(const struct dnvme_leg *leg);
unsigned int dnvme_in_flight(const struct dnvme *d);

/* Stop or resume admission. The caller holds dnvme->lock, or is the constructor. */
void dnvme_leg_close(struct dnvme_leg *leg);
void dnvme_leg_open(struct dnvme_leg *leg);

/*
 * Apply @event to the state of @leg. After construction, only this function
 * changes that state. Returns true if the state changed; the caller handles the
 * consequences. The caller holds dnvme->lock.
 */
bool dnvme_leg_apply(struct dnvme_leg *leg, enum dnvme_leg_event event);

/* Change an undrained receipt to drained if no bio is in flight any more. */
void dnvme_update_receipt(struct dnvme *d);

/* Queue a dm event. At most DNVME_EVENTS_PER_SECOND are sent per second. */
void dnvme_event_raise(struct dnvme *d);
void dnvme_event_init(struct dnvme *d);
void dnvme_event_exit(struct dnvme *d);

#endif /* DNVME_ADMISSION_H */
