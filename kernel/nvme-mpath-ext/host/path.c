// SPDX-License-Identifier: GPL-2.0-only
/*
 * The state changes of a path, and their effects on its head.
 */

#include <linux/ktime.h>
#include <linux/string.h>

#include "event.h"
#include "path.h"
#include "trace.h"

/* ---- Cancelling method calls ---- */

/*
 * The conditions of @is_due change under head->lock. Either this function sees the change, or
 * the corresponding mp_path_cancel() comes after the flag was cleared.
 */
bool mp_path_may_call(struct mp_path *path, bool (*is_due)(const struct mp_path *path))
{
	bool due;

	lockdep_assert_held(&path->method_mutex);
	spin_lock_irq(&path->head->lock);
	WRITE_ONCE(path->activation.cancelled, false);
	due = is_due(path);
	spin_unlock_irq(&path->head->lock);
	return due;
}

void mp_path_cancel(struct mp_path *path)
{
	const struct activation_method *method = path->head->settings.activation;

	WRITE_ONCE(path->activation.cancelled, true);
	if (method->cancel)
		method->cancel(&path->activation);
}

/* ---- State changes ---- */

static u32 mp_active_slots(struct mp_head *head)
{
	struct mp_path *path;
	u32 active = 0;

	for (path = mp_path_first(head); path; path = mp_path_next(path))
		if (path->state == MP_ACTIVE)
			active |= BIT(path->slot);
	return active;
}

void mp_path_admit_all(struct mp_head *head)
{
	lockdep_assert_held(&head->lock);
	WRITE_ONCE(head->admitting, mp_active_slots(head));
}

/* Returns whether a healthy path was deactivated on purpose. */
static bool mp_reason_is_planned(enum mp_reason reason)
{
	return reason == MP_USER || reason == MP_FAILBACK || reason == MP_DISABLED;
}

/*
 * Cancels running activations in favor of a surviving active path. They began before the loss,
 * so their acknowledgment would not cover it.
 */
static void mp_cancel_activations(struct mp_head *head)
{
	struct mp_path *path;

	for (path = mp_path_first(head); path; path = mp_path_next(path)) {
		if (path->state != MP_ASKED)
			continue;
		WRITE_ONCE(path->superseded, true);
		mp_path_cancel(path);
	}
}

/*
 * Stops admitting I/O to @path. Its in-flight I/O may return with an error, and may be sent
 * again only after a new acknowledgment.
 */
static void mp_path_mark_lost(struct mp_path *path, enum mp_reason reason)
{
	struct mp_head *head = path->head;

	WRITE_ONCE(head->admitting, head->admitting & ~BIT(path->slot));
	head->losses++;
	if (mp_active_slots(head))
		mp_cancel_activations(head);
	if (head->fence_pending)
		return;
	head->fence_pending = true;
	head->reason = reason;
	head->planned = mp_reason_is_planned(reason);
	head->lost_ns = ktime_get_ns();
	strscpy(head->lost, path->name, MP_NAME_LEN);
}

/*
 * A failure drops the user's request for this path. A switchover also stops being planned if
 * the failed path may lead to the owner, that is, if it has yielded or was being activated.
 */
static void mp_path_note_failure(struct mp_path *path, enum mp_state old, enum mp_reason reason)
{
	struct mp_head *head = path->head;

	if (head->requested == path->slot)
		head->requested = MP_NO_PATH;
	if (!mp_reason_is_planned(reason) && (old == MP_ASKED || !strcmp(path->name, head->lost)))
		head->planned = false;
}

/* A refused activation restarts the failback delay, as a failure does. */
static void mp_path_note_health(struct mp_path *path, enum mp_event event, enum mp_state old)
{
	if (path->state == MP_READY &&
	    (old == MP_OFF || old == MP_FAILED || event == MP_EV_UNWILLING))
		path->healthy_since_ns = ktime_get_ns();
}

bool mp_path_apply(struct mp_path *path, enum mp_event event, enum mp_reason reason)
{
	const struct mp_rule *rule = mp_rule(path->state, event);
	struct mp_head *head = path->head;
	enum mp_state old = path->state;

	lockdep_assert_held(&head->lock);
	if (rule->refused)
		return false;
	WRITE_ONCE(path->state, rule->next);
	mp_path_note_health(path, event, old);
	if (rule->next != old && (rule->next == MP_FAILED || rule->next == MP_GONE))
		mp_path_note_failure(path, old, reason);
	if (rule->next != old)
		trace_mp_path_state(path, event, old);
	if (rule->does & MP_DOES_CLOSE)
		mp_path_mark_lost(path, reason);
	if (rule->does & MP_DOES_UEVENT)
		mp_event_path(path, event);
	if ((rule->does & MP_DOES_CHOOSE) && head->live)
		mod_delayed_work(mp_failover_wq, &head->failover_work, 0);
	if (rule->does & MP_DOES_DRAIN)
		queue_work(mp_wq, &path->drain_work);
	wake_up(&head->changed);
	return true;
}

/*
 * The immediate probe lets other heads that use the same controller detect the failure before
 * their next I/O.
 */
void mp_path_io_error(struct mp_path *path)
{
	unsigned long flags;

	spin_lock_irqsave(&path->head->lock, flags);
	path->errors++;
	if (path->state == MP_ACTIVE) {
		path->suspect = true;
		mod_delayed_work(mp_wq, &path->probe_work, 0);
	}
	mp_path_apply(path, MP_EV_ERROR, MP_ERROR);
	spin_unlock_irqrestore(&path->head->lock, flags);
}

void mp_activation_lost(struct activation_path *activation)
{
	struct mp_path *path = container_of(activation, struct mp_path, activation);
	unsigned long flags;

	spin_lock_irqsave(&path->head->lock, flags);
	mp_path_apply(path, MP_EV_ERROR, MP_ERROR);
	spin_unlock_irqrestore(&path->head->lock, flags);
}

/* Also cancels a running activation of the path. */
void mp_path_remove(struct mp_path *path, enum mp_reason reason)
{
	unsigned long flags;
	bool held;

	spin_lock_irqsave(&path->head->lock, flags);
	/* Keep the device open and the method attached for mp_path_cancel(). */
	held = mp_path_hold(path);
	mp_path_apply(path, MP_EV_REMOVE, reason);
	spin_unlock_irqrestore(&path->head->lock, flags);
	if (!held)
		return;
	mp_path_cancel(path);
	mp_path_release(path);
}

struct mp_path *mp_path_find(struct mp_head *head, const char *name)
{
	struct mp_path *path, *found = NULL;

	spin_lock_irq(&head->lock);
	for (path = mp_path_first(head); path; path = mp_path_next(path))
		if (!strcmp(path->name, name) && (!found || found->state == MP_GONE))
			found = path;
	if (found)
		mp_path_get(found);
	spin_unlock_irq(&head->lock);
	return found;
}
