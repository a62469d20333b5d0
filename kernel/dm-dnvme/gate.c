// SPDX-License-Identifier: GPL-2.0-only

#include <linux/ktime.h>
#include <linux/pid.h>

#include "admission.h"
#include "gate.h"
#include "hold.h"
#include "lease.h"
#include "pause.h"
#include "trace.h"

static int dnvme_check_preconditions(const struct dnvme *d, const struct dnvme_rule *rule,
				     u64 epoch, const char **reason)
{
	if ((rule->flags & DNVME_NEEDS_NEW_EPOCH) && epoch <= d->epoch) {
		*reason = "the epoch must be higher than the current one";
		return -ESTALE;
	}
	if ((rule->flags & DNVME_NEEDS_LEG) && !d->geo.nr_legs) {
		*reason = "the table has no legs; load a table with legs";
		return -ENXIO;
	}
	if ((rule->flags & DNVME_NEEDS_DRAINED) && dnvme_in_flight(d)) {
		*reason = "the gate is still draining; send drain or wait for the dm event";
		return -EBUSY;
	}
	if ((rule->flags & DNVME_NEEDS_NONE_HELD) && dnvme_held(d)) {
		*reason = "bios of an older epoch are held; send fail_held first";
		return -EBUSY;
	}
	if ((rule->flags & DNVME_NEEDS_NO_PAUSE) && dnvme_is_paused(d)) {
		*reason = "the gate is paused; wait for the pause to end";
		return -EBUSY;
	}
	if ((rule->flags & DNVME_NEEDS_PAUSE) && !dnvme_is_paused(d)) {
		*reason = DNVME_REASON_NO_PAUSE;
		return -ETIMEDOUT;
	}
	if ((rule->flags & DNVME_NEEDS_NO_SUSPEND) && d->suspending != DNVME_KEEP) {
		*reason = "the device is suspended or being suspended; resume it first";
		return -EBUSY;
	}
	/* Interrupting a release now would leave held bios that block the suspend. */
	if (rule->next == DNVME_HELD && d->suspending != DNVME_KEEP && dnvme_held(d)) {
		*reason = "the device is being suspended; try again";
		return -EBUSY;
	}
	return 0;
}

/* Return the rule for @event, or NULL with *@error and *@reason if it is refused. */
static const struct dnvme_rule *dnvme_find_rule(const struct dnvme *d, enum dnvme_event event,
						u64 epoch, int *error, const char **reason)
{
	const struct dnvme_rule *rule = dnvme_rule(d->state, event);

	lockdep_assert_held(&d->lock);
	*error = rule->error;
	*reason = rule->reason;
	if (!*error)
		*error = dnvme_check_preconditions(d, rule, epoch, reason);
	return *error ? NULL : rule;
}

static void dnvme_set_receipt(struct dnvme *d)
{
	enum dnvme_receipt_state receipt = DNVME_NO_RECEIPT;

	if (d->state == DNVME_FENCED)
		receipt = dnvme_in_flight(d) ? DNVME_UNDRAINED : DNVME_DRAINED;
	WRITE_ONCE(d->receipt, receipt);
	/*
	 * Either the last bio to exit sees this receipt and raises the event,
	 * or the first check in dnvme_wait_drained() sees that exit. Pairs with
	 * (C) in dnvme_leg_notify_exit().
	 */
	smp_mb();
}

static void dnvme_close_legs(struct dnvme *d)
{
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		dnvme_leg_close(leg);
}

static bool dnvme_will_fail_all(const struct dnvme *d, const struct dnvme_rule *rule)
{
	if (dnvme_state_admits(rule->next) || (rule->flags & DNVME_DOES_FAIL_NONE))
		return false;
	return d->fails_all || (rule->flags & DNVME_DOES_FAIL_ALL);
}

/*
 * After construction, only this function changes the state of the target.
 * Returns true if the status changed. Work that sleeps or completes bios is
 * left to the caller, after the unlock.
 */
static bool dnvme_enter_state(struct dnvme *d, enum dnvme_event event,
			      const struct dnvme_rule *rule, u64 epoch)
{
	enum dnvme_state old = d->state;
	bool fails_all = dnvme_will_fail_all(d, rule);
	bool changed = old != rule->next || (rule->flags & DNVME_DOES_RAISE) ||
		       fails_all != d->fails_all;

	lockdep_assert_held(&d->lock);
	if (dnvme_is_paused(d) && rule->next != DNVME_HELD)
		dnvme_pause_end(d);
	if (rule->flags & DNVME_DOES_CLOSE)
		dnvme_close_legs(d);
	if (rule->flags & DNVME_DOES_RAISE)
		d->epoch = epoch;
	if (old == DNVME_FENCED && rule->next == DNVME_LIVE)
		WRITE_ONCE(d->opens, d->opens + 1);
	d->state = rule->next;
	d->fails_all = fails_all;
	dnvme_set_receipt(d);
	if (changed)
		trace_dnvme_state(d, event, old);
	return changed;
}

/*
 * If the gate was opened since the fence, it had drained at that point, and any
 * bio in flight now belongs to a later epoch.
 */
static bool dnvme_has_drained(const struct dnvme *d, unsigned int opens)
{
	return READ_ONCE(d->opens) != opens || !dnvme_in_flight(d) || dnvme_break_drain();
}

static void dnvme_wait_drained(struct dnvme *d, unsigned int opens, unsigned int drain_ms,
			       struct dnvme_receipt *receipt)
{
	long left = wait_event_killable_timeout(d->drain_wait, dnvme_has_drained(d, opens),
						msecs_to_jiffies(drain_ms));

	receipt->drained = left > 0;
	if (receipt->drained)
		dnvme_update_receipt(d);
}

/* Work that a state change leaves for after the unlock. */
struct dnvme_transition {
	struct dnvme_completions done;
	unsigned int flags;	/* flags of the applied rule */
	unsigned int opens;
	bool changed;
};

/* Bring the held bios and the lease in line with the new state. */
static void dnvme_reconcile(struct dnvme *d, struct dnvme_transition *trans)
{
	if (dnvme_held_reconcile(d, &trans->done))
		queue_work(dnvme_wq, &d->release_work);
	dnvme_lease_kick(d);
}

static void dnvme_finish_transition(struct dnvme *d, struct dnvme_transition *trans)
{
	if (dnvme_held_complete(d, &trans->done) || trans->changed)
		dnvme_event_raise(d);
}

static int dnvme_change_state(struct dnvme *d, enum dnvme_event event, u64 epoch,
			      struct dnvme_receipt *receipt, const char **reason,
			      struct dnvme_transition *trans)
{
	const struct dnvme_rule *rule;
	int r;

	lockdep_assert_held(&d->lock);
	rule = dnvme_find_rule(d, event, epoch, &r, reason);
	if (!rule)
		return r;
	trans->changed = dnvme_enter_state(d, event, rule, epoch);
	trans->flags = rule->flags;
	trans->opens = d->opens;
	receipt->epoch = d->epoch;
	receipt->in_flight = dnvme_in_flight(d);
	receipt->held = dnvme_held(d);
	if (rule->flags & DNVME_DOES_FAIL)
		dnvme_held_take_all(d, &trans->done.failing);
	dnvme_reconcile(d, trans);
	return 0;
}

int dnvme_gate_event(struct dnvme *d, enum dnvme_event event, u64 epoch,
		     unsigned int drain_ms, struct dnvme_receipt *receipt,
		     const char **reason)
{
	struct dnvme_transition trans = { .done = DNVME_COMPLETIONS_INIT };
	ktime_t start = ktime_get();
	int r;

	spin_lock_irq(&d->lock);
	r = dnvme_change_state(d, event, epoch, receipt, reason, &trans);
	spin_unlock_irq(&d->lock);
	if (r)
		return r;

	dnvme_finish_transition(d, &trans);
	if (trans.flags & DNVME_DOES_DRAIN)
		dnvme_wait_drained(d, trans.opens, drain_ms, receipt);
	receipt->usecs = ktime_us_delta(ktime_get(), start);
	receipt->idle_ms = dnvme_idle_ms(d);
	if (trans.flags & DNVME_DOES_DRAIN)
		trace_dnvme_receipt(d, receipt);
	return 0;
}

int dnvme_gate_pause(struct dnvme *d, u64 pid, const char **reason)
{
	struct dnvme_transition trans = { .done = DNVME_COMPLETIONS_INIT };
	struct pid *owner = dnvme_pause_find_owner(pid);
	struct dnvme_receipt unused;
	int r;

	if (!owner) {
		*reason = "no running process has this pid";
		return -ESRCH;
	}
	spin_lock_irq(&d->lock);
	r = dnvme_change_state(d, DNVME_EV_PAUSE, 0, &unused, reason, &trans);
	if (!r)
		dnvme_pause_begin(d, owner);
	spin_unlock_irq(&d->lock);
	put_pid(owner);
	dnvme_finish_transition(d, &trans);
	return r;
}

int dnvme_gate_limit_pause(struct dnvme *d, unsigned int ms, const char **reason)
{
	int r;

	spin_lock_irq(&d->lock);
	if (dnvme_find_rule(d, DNVME_EV_UNPAUSE, 0, &r, reason))
		dnvme_pause_limit(d, ms);
	spin_unlock_irq(&d->lock);
	return r;
}

/* Does nothing if there is no pause. */
static void dnvme_unpause(struct dnvme *d, struct dnvme_transition *trans)
{
	struct dnvme_receipt unused;
	const char *reason;

	dnvme_change_state(d, DNVME_EV_UNPAUSE, 0, &unused, &reason, trans);
}

void dnvme_gate_pause_work(struct work_struct *work)
{
	struct dnvme *d = container_of(work, struct dnvme, pause.work.work);
	struct dnvme_transition trans = { .done = DNVME_COMPLETIONS_INIT };
	const char *cause;

	spin_lock_irq(&d->lock);
	cause = dnvme_is_paused(d) ? dnvme_pause_poll(d) : NULL;
	if (cause)
		dnvme_unpause(d, &trans);
	spin_unlock_irq(&d->lock);
	if (cause)
		DMWARN_LIMIT("%s: the pause has ended because %s", dnvme_name(d), cause);
	dnvme_finish_transition(d, &trans);
}

/*
 * Both steps are under one lock. A pause that began between them would have its
 * bios failed by the suspend.
 */
void dnvme_gate_suspend(struct dnvme *d, bool noflush)
{
	struct dnvme_transition trans = { .done = DNVME_COMPLETIONS_INIT };

	spin_lock_irq(&d->lock);
	dnvme_unpause(d, &trans);
	dnvme_hold_suspend(d, noflush, &trans.done);
	spin_unlock_irq(&d->lock);
	dnvme_held_complete(d, &trans.done);
	if (trans.changed)
		dnvme_event_raise(d);
}

static int dnvme_check_leg_event(const struct dnvme_leg *leg, enum dnvme_leg_event event,
				 const char **reason)
{
	const struct dnvme *d = leg->dnvme;

	if (event == DNVME_LEG_EV_HOLD && d->suspending != DNVME_KEEP && leg->held) {
		*reason = "the device is being suspended; try again";
		return -EBUSY;
	}
	return 0;
}

static int dnvme_change_leg_state(struct dnvme_leg *leg, enum dnvme_leg_event event,
				  const char **reason, struct dnvme_transition *trans)
{
	int r = dnvme_check_leg_event(leg, event, reason);

	lockdep_assert_held(&leg->dnvme->lock);
	if (r)
		return r;
	trans->changed = dnvme_leg_apply(leg, event);
	if (event == DNVME_LEG_EV_FAIL)
		dnvme_held_take(leg, &trans->done.failing);
	dnvme_reconcile(leg->dnvme, trans);
	return 0;
}

int dnvme_leg_event(struct dnvme_leg *leg, enum dnvme_leg_event event, const char **reason)
{
	struct dnvme_transition trans = { .done = DNVME_COMPLETIONS_INIT };
	struct dnvme *d = leg->dnvme;
	int r;

	spin_lock_irq(&d->lock);
	r = dnvme_change_leg_state(leg, event, reason, &trans);
	spin_unlock_irq(&d->lock);
	if (r)
		return r;

	dnvme_finish_transition(d, &trans);
	return 0;
}
