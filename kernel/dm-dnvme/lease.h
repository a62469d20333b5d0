/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The lease, which implements invariant 5. A leg is valid for lease_ms after
 * the submission of its last successful I/O. After that it admits no bio, not
 * even a read, until another success renews the lease.
 *
 *	renewed:	A(t1) S C		valid until t1 + lease
 *	late:		A(t1) S ... C		C after t1 + lease does not renew
 *	expired:	E H1 H2 P(t) C S1 S2
 *
 * The tokens are those of gate.h. E is the expiry and P is a probe, which reads
 * one block. The option "probe" determines what counts as a success:
 *
 * - Without it, any successful bio of the leg counts. An idle leg is probed
 *   every lease_ms / 3.
 * - With "probe <dev>...", every listed device is probed every lease_ms / 3,
 *   and all must succeed. Bios of the leg do not count, because a mirror may
 *   serve a read from one member while another is unreachable.
 *
 * A probe that ends with a medium error counts as a success, because it has
 * passed every gate.
 *
 * A probe is in flight on its leg like any bio, so a fence waits for it. No
 * probe is sent while the gate is held, fenced or suspended.
 *
 * The clock is CLOCK_BOOTTIME. Jiffies are unsuitable, because they lag briefly
 * after the machine was paused, which is when the lease matters. Reading the
 * clock for each bio would cost more than the rest of the I/O path. A clock
 * sample is therefore reused for one sampling period, measured with the CPU
 * cycle counter, provided that the lease covers the whole period:
 *
 *	sample at t	requires t + period <= renewed + lease
 *	A A A A		until t + period, bios count as submitted at t
 *
 * This shortens the lease by up to two periods and never extends it. If the
 * cycle counter is not synchronized across CPUs or may stop, every bio reads
 * the clock. Write safety does not depend on a clock (see gate.h), and with
 * confirm_reads neither does read safety (see below).
 *
 * The option idle_time uses the same samples, with or without a lease, to
 * report how long no bio has been admitted. A lease that is renewed through
 * this gate was last renewed before that interval.
 */
#ifndef DNVME_LEASE_H
#define DNVME_LEASE_H

#include <linux/timekeeping.h>

#include "break.h"
#include "dnvme.h"

static inline s64 dnvme_lease_now(void)
{
	return ktime_get_boottime_ns();
}

static inline bool dnvme_lease_covers(const struct dnvme_leg *leg, s64 now)
{
	s64 ns = leg->dnvme->lease.ns;

	return !ns || now - READ_ONCE(leg->renewed_ns) <= ns || dnvme_break_lease();
}

/* Check the lease for a request that is not a bio and has no timestamp. */
static inline bool dnvme_lease_valid(const struct dnvme_leg *leg)
{
	return !leg->dnvme->lease.ns || dnvme_lease_covers(leg, dnvme_lease_now());
}

/* Expire or renew @leg according to its lease. The caller holds dnvme->lock. */
void dnvme_lease_update(struct dnvme_leg *leg, s64 now);

/*
 * Renew the lease: a bio submitted at @sent_ns, which is later than
 * leg->renew_after_ns, has succeeded.
 */
void dnvme_lease_renew(struct dnvme_leg *leg, s64 sent_ns);

/* Record that a bio is being admitted with the clock sample @now. */
void dnvme_lease_record_sample(struct dnvme_leg *leg, s64 now);

/*
 * Slow path for an outdated clock sample or a closed leg. Returns true if the
 * leg admits bios.
 */
bool dnvme_lease_check(struct dnvme_leg *leg);

/*
 * Lower bound of the time since any leg admitted a bio. Returns 0 if the target
 * has neither a lease nor idle_time.
 */
u64 dnvme_idle_ms(const struct dnvme *d);

/* Run the lease timer now. The caller holds dnvme->lock. */
void dnvme_lease_kick(struct dnvme *d);

/*
 * Set up the lease and open the probe devices. Returns 0, or a negative errno
 * with ti->error set.
 */
int dnvme_lease_init(struct dnvme *d);
/* Safe to call if dnvme_lease_init() failed or was never called. */
void dnvme_lease_exit(struct dnvme *d);

/* Start probing, or stop it and wait for the probes in flight. Both may sleep. */
void dnvme_lease_start(struct dnvme *d);
void dnvme_lease_stop(struct dnvme *d);

/*
 * confirm_reads prevents stale reads without relying on a clock.
 *
 * A machine that was paused together with its clock considers its lease valid,
 * although a new owner may have waited for the lease to expire and written
 * since. Before writing, the new owner has fenced one of the probed devices. A
 * read therefore completes only after every probed device has completed a probe
 * that was sent after the read arrived. The clock serves only to order these two
 * events. Raft's ReadIndex works in the same way (Ongaro, "Consensus: Bridging
 * Theory and Practice", 2014, section 6.4).
 *
 * The read is submitted at once, on the caller's CPU, and runs in parallel with
 * the probes. A round of probes serves all reads that arrived before it.
 *
 *	probe first:	A1 S1 P C C1		1 is a read; writes do not wait
 *	data first:	A1 S1 H1 P C C1
 *	in rounds:	A1 S1 A2 S2 H2 H1 P C C1 P C C2	the first P was sent before A2
 *	unconfirmed:	A1 S1 H1 P E H2 P C S2 P C C1	2 is a write
 *	fenced:		A1 S1 H1 F P C X1
 *
 * "P E" is a failed probe, which expires the lease. Reads that have their data
 * wait on leg->unconfirmed only while their leg admits bios, and count as
 * neither held nor in flight. When the leg closes they are held like any other
 * bio, and a release returns them to leg->unconfirmed.
 */

static inline bool dnvme_must_confirm(const struct dnvme_leg *leg, const struct bio *bio)
{
	return leg->dnvme->lease.confirms && bio_op(bio) == REQ_OP_READ && !dnvme_break_lease();
}

/* The comparison is strict: a probe with the same timestamp may predate the read. */
static inline bool dnvme_is_confirmed(const struct dnvme_leg *leg, struct bio *bio)
{
	return READ_ONCE(leg->renewed_ns) > dnvme_bio_io(bio)->sent_ns;
}

/*
 * Timestamp an admitted read and request a round of probes for it. Only the
 * first read of each round takes dnvme->lock.
 */
void dnvme_confirm_begin(struct dnvme_leg *leg, struct bio *bio);

/*
 * Start a round of probes, now or after the current one. The caller holds
 * dnvme->lock.
 */
void dnvme_confirm_request(struct dnvme *d);

/*
 * Queue a read that has its data, to be completed by a round of probes. The
 * caller holds dnvme->lock.
 */
void dnvme_confirm_wait(struct dnvme_leg *leg, struct bio *bio);

#endif /* DNVME_LEASE_H */
