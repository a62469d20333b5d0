// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/jiffies.h>
#include <linux/ktime.h>
#include <linux/wait.h>

#include "break.h"
#include "failover.h"
#include "io.h"
#include "path.h"
#include "trace.h"

/* Retry delay if an "in progress" reply suggests none. */
#define DEFAULT_RETRY_MS 100

/* ---- Path selection ---- */

static u64 mp_ms_to_ns(unsigned int ms)
{
	return (u64)ms * NSEC_PER_MSEC;
}

static struct mp_choice mp_failover_choose(struct mp_head *head)
{
	const struct mp_settings *settings = &head->settings;
	const struct mp_situation situation = {
		.policy = settings->policy,
		.fence_pending = head->fence_pending,
		.requested = head->requested,
		.failback = READ_ONCE(settings->failback) && !head->pinned,
		.failback_delay = mp_ms_to_ns(READ_ONCE(settings->failback_delay_ms)),
		.now = ktime_get_ns(),
	};
	u64 interval = mp_ms_to_ns(READ_ONCE(settings->failover_interval_ms));
	struct mp_candidate candidate[MP_MAX_PATHS] = { };
	struct mp_path *path;

	for (path = mp_path_first(head); path; path = mp_path_next(path))
		candidate[path->slot] = (struct mp_candidate){
			.state = path->state,
			.priority = path->priority,
			.healthy_since = path->healthy_since_ns,
			.not_before = max(path->tried_ns ? path->tried_ns + interval : 0,
					  path->retry_after_ns),
		};
	return mp_choose(&situation, candidate);
}

static void mp_failover_begin(struct mp_path *path)
{
	mp_path_apply(path, MP_EV_ASK, MP_START);
	path->activating = true;
	path->tried_ns = ktime_get_ns();
	path->losses = path->head->losses;
	path->superseded = false;
	path->head->pinned = path->head->requested == path->slot;
	if (path->head->pinned)
		path->head->requested = MP_NO_PATH;
	percpu_ref_get(&path->in_flight);
}

/* Not mod_delayed_work(): a request for an immediate run must not be postponed. */
static void mp_failover_schedule(struct mp_head *head, u64 again)
{
	u64 now = ktime_get_ns();

	if (again != U64_MAX)
		queue_delayed_work(mp_failover_wq, &head->failover_work,
				   again > now ? nsecs_to_jiffies(again - now) + 1 : 0);
}

/* Returns the path to activate now, held open, or NULL. */
static struct mp_path *mp_failover_next_path(struct mp_head *head)
{
	struct mp_path *path = NULL;
	struct mp_choice choice;

	spin_lock_irq(&head->lock);
	if (head->live) {
		choice = mp_failover_choose(head);
		if (choice.yields != MP_NO_PATH)
			mp_path_apply(mp_path_at(head, choice.yields), MP_EV_YIELD,
				      head->requested == choice.path ? MP_USER : MP_FAILBACK);
		if (choice.path != MP_NO_PATH) {
			path = mp_path_at(head, choice.path);
			mp_failover_begin(path);
		} else {
			mp_failover_schedule(head, choice.again);
		}
	}
	spin_unlock_irq(&head->lock);
	return path;
}

int mp_failover_request(struct mp_path *path)
{
	struct mp_head *head = path->head;
	int r = 0;

	spin_lock_irq(&head->lock);
	if (path->state == MP_READY) {
		head->requested = path->slot;
		mod_delayed_work(mp_failover_wq, &head->failover_work, 0);
	} else if (path->state == MP_ACTIVE || path->state == MP_ASKED) {
		head->requested = MP_NO_PATH;
		head->pinned = true;
	} else {
		r = -EHOSTDOWN;
	}
	spin_unlock_irq(&head->lock);
	return r;
}

/* ---- Activation ---- */

/*
 * An activation is planned if the current owner is healthy as far as the head knows. With
 * round-robin, a lost path must always be fenced, whatever the reason for the loss. A target
 * that reports no epoch may have several owners, and a planned activation would fence none of
 * them.
 */
static bool mp_failover_is_planned(const struct mp_head *head)
{
	if (!head->fence_pending || head->reason == MP_START)
		return true;
	return !head->round_robin && head->epoch && head->planned;
}

static bool mp_failover_is_needed(const struct mp_path *path)
{
	enum mp_state state = READ_ONCE(path->state);

	return READ_ONCE(path->head->live) && !READ_ONCE(path->superseded) &&
	       (state == MP_ASKED || state == MP_ACTIVE);
}

static struct activation_request mp_failover_make_request(struct mp_head *head,
							  unsigned long deadline)
{
	struct activation_request request;

	spin_lock_irq(&head->lock);
	request.epoch = head->epoch;
	request.planned = mp_failover_is_planned(head);
	spin_unlock_irq(&head->lock);
	request.timeout_ms = time_before(jiffies, deadline) ?
			     jiffies_to_msecs(deadline - jiffies) : 1;
	return request;
}

/* Cancels a running probe instead of waiting for it. */
static enum activation_verdict mp_failover_send_once(struct mp_path *path, unsigned long deadline,
						     struct activation_answer *answer)
{
	const struct activation_method *method = path->head->settings.activation;
	struct activation_request request = mp_failover_make_request(path->head, deadline);
	enum activation_verdict verdict = ACTIVATION_NOT_NOW;

	if (!mutex_trylock(&path->method_mutex)) {
		mp_path_cancel(path);
		mutex_lock(&path->method_mutex);
	}
	if (mp_path_may_call(path, mp_failover_is_needed))
		verdict = method->activate(&path->activation, &request, answer);
	mutex_unlock(&path->method_mutex);
	trace_mp_activation(path, &request, verdict, answer);
	return verdict;
}

/* Returns whether @epoch was newer than the head's. */
static bool mp_failover_update_epoch(struct mp_head *head, u64 epoch)
{
	bool newer;

	spin_lock_irq(&head->lock);
	newer = epoch > head->epoch;
	if (newer)
		head->epoch = epoch;
	spin_unlock_irq(&head->lock);
	return newer;
}

/* Returns the delay before a retry on the same path, or 0 for no retry. */
static unsigned int mp_failover_retry_ms(struct mp_head *head, enum activation_verdict verdict,
					 const struct activation_answer *answer)
{
	bool newer = mp_failover_update_epoch(head, answer->epoch);

	if (verdict == ACTIVATION_IN_PROGRESS)
		return answer->retry_ms ? answer->retry_ms : DEFAULT_RETRY_MS;
	return verdict == ACTIVATION_STALE_EPOCH && newer ? 1 : 0;
}

/*
 * Retries until the verdict is final or the timeout expires. @answer is the last reply, but its
 * sent_ns is that of the first command.
 */
static enum activation_verdict mp_failover_send(struct mp_path *path,
						struct activation_answer *answer)
{
	struct mp_head *head = path->head;
	unsigned long deadline = jiffies +
		msecs_to_jiffies(READ_ONCE(head->settings.activation_timeout_ms));
	enum activation_verdict verdict;
	unsigned int again_ms;
	u64 first_ns = 0;

	do {
		*answer = (struct activation_answer){ };
		verdict = mp_failover_send_once(path, deadline, answer);
		first_ns = first_ns ?: answer->sent_ns;
		again_ms = mp_failover_retry_ms(head, verdict, answer);
		if (again_ms)
			wait_event_timeout(head->changed, !mp_failover_is_needed(path),
					   msecs_to_jiffies(again_ms));
	} while (again_ms && mp_failover_is_needed(path) && time_before(jiffies, deadline));
	answer->sent_ns = first_ns;
	return verdict;
}

/* ---- Handling the result ---- */

static void mp_failover_record(struct mp_path *path, u64 sent_ns)
{
	struct mp_head *head = path->head;
	struct mp_failover *last = &head->last_failover;

	if (head->reason != MP_START)
		head->failovers++;
	last->number = head->failovers;
	last->reason = head->reason;
	strscpy(last->from, head->lost, MP_NAME_LEN);
	strscpy(last->to, path->name, MP_NAME_LEN);
	last->detected_ns = head->lost_ns;
	last->sent_ns = sent_ns;
	last->acknowledged_ns = ktime_get_ns();
	last->completed_ns = 0;
	WRITE_ONCE(path->record_completion, true);
	trace_mp_failover(head, last);
}

static void mp_failover_scan_once(struct mp_head *head)
{
	if (!head->scanned && head->live)
		queue_work(mp_disk_wq, &head->scan_work);
	head->scanned = true;
}

/* An acknowledgment does not cover a path that was lost after the activation began. */
static void mp_failover_acknowledge(struct mp_path *path, u64 sent_ns)
{
	struct mp_head *head = path->head;

	mp_path_apply(path, MP_EV_ACKNOWLEDGED, MP_START);
	if (path->state != MP_ACTIVE || path->losses != head->losses)
		return;
	if (head->fence_pending)
		mp_failover_record(path, sent_ns);
	head->fence_pending = false;
	mp_failover_scan_once(head);
}

static void mp_failover_finish(struct mp_path *path, enum activation_verdict verdict,
			       const struct activation_answer *answer)
{
	struct mp_head *head = path->head;

	spin_lock_irq(&head->lock);
	path->activating = false;
	/* mp_failover_send() has already waited for the delay of an "in progress" reply. */
	if (verdict != ACTIVATION_IN_PROGRESS)
		path->retry_after_ns = ktime_get_ns() + mp_ms_to_ns(answer->retry_ms);
	switch (verdict) {
	case ACTIVATION_ACKNOWLEDGED:
		mp_failover_acknowledge(path, answer->sent_ns);
		break;
	case ACTIVATION_NO_ANSWER:
		mp_path_apply(path, MP_EV_ERROR, MP_ERROR);
		break;
	default:
		mp_path_apply(path, MP_EV_UNWILLING, MP_UNWILLING);
	}
	spin_unlock_irq(&head->lock);
}

static void mp_failover_activate(struct mp_path *path)
{
	struct mp_head *head = path->head;
	struct activation_answer answer;
	enum activation_verdict verdict;

	if (mp_break_activation())
		mp_queue_release(head);
	verdict = mp_failover_send(path, &answer);
	if (verdict != ACTIVATION_ACKNOWLEDGED)
		pr_warn_ratelimited("%s: path %s: activation failed: %s (%d)\n", head->name,
				    path->name, mp_activation_verdict_name(verdict), answer.error);
	mp_failover_finish(path, verdict, &answer);
}

/* Each run activates at most one path, and then requeues itself to evaluate the new state. */
void mp_failover_work(struct work_struct *work)
{
	struct mp_head *head = container_of(to_delayed_work(work), struct mp_head, failover_work);
	struct mp_path *path;

	mp_queue_release(head);
	path = mp_failover_next_path(head);
	if (!path)
		return;
	mp_failover_activate(path);
	mp_path_release(path);
	mp_queue_release(head);
	spin_lock_irq(&head->lock);
	if (head->live)
		mod_delayed_work(mp_failover_wq, &head->failover_work, 0);
	spin_unlock_irq(&head->lock);
}
