// SPDX-License-Identifier: GPL-2.0-only

#include <linux/pid.h>
#include <linux/rcupdate.h>
#include <linux/sched/signal.h>
#include <linux/threads.h>

#include "pause.h"
#include "prealloc.h"
#include "thin.h"

/* A module cannot be notified of the exit of a process. */
#define DNVME_PAUSE_POLL_DELAY (HZ / 10)

/*
 * The leader of a thread group stays a zombie until all other threads have
 * exited and the parent has reaped it.
 */
static bool dnvme_process_has_exited(struct pid *pid)
{
	struct task_struct *leader;
	bool exited;

	rcu_read_lock();
	leader = pid_task(pid, PIDTYPE_TGID);
	exited = !leader || (READ_ONCE(leader->exit_state) && thread_group_empty(leader));
	rcu_read_unlock();
	return exited;
}

struct pid *dnvme_pause_find_owner(u64 nr)
{
	struct pid *pid = nr <= PID_MAX_LIMIT ? find_get_pid(nr) : NULL;

	if (pid && dnvme_process_has_exited(pid)) {
		put_pid(pid);
		return NULL;
	}
	return pid;
}

static void dnvme_pause_schedule(struct dnvme_pause *pause)
{
	long delay = DNVME_PAUSE_POLL_DELAY;

	if (pause->limited)
		delay = clamp_t(long, pause->deadline - jiffies, 0, delay);
	mod_delayed_work(dnvme_wq, &pause->work, delay);
}

void dnvme_pause_begin(struct dnvme *d, struct pid *owner)
{
	lockdep_assert_held(&d->lock);
	d->pause.owner = get_pid(owner);
	d->pause.limited = false;
	dnvme_pause_schedule(&d->pause);
}

void dnvme_pause_limit(struct dnvme *d, unsigned int ms)
{
	unsigned long deadline = jiffies + msecs_to_jiffies(ms);
	struct dnvme_pause *pause = &d->pause;

	lockdep_assert_held(&d->lock);
	if (pause->limited && time_before_eq(pause->deadline, deadline))
		return;
	pause->limited = true;
	pause->deadline = deadline;
	dnvme_pause_schedule(pause);
}

const char *dnvme_pause_poll(struct dnvme *d)
{
	struct dnvme_pause *pause = &d->pause;

	lockdep_assert_held(&d->lock);
	if (dnvme_process_has_exited(pause->owner))
		return "its owner has exited";
	if (pause->limited && time_after_eq(jiffies, pause->deadline))
		return "its time limit has passed";
	dnvme_pause_schedule(pause);
	return NULL;
}

/* A poll that is still scheduled finds no pause, or polls the next one early. */
void dnvme_pause_end(struct dnvme *d)
{
	struct dnvme_leg *leg;

	lockdep_assert_held(&d->lock);
	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		dnvme_thin_invalidate(leg);
		dnvme_prealloc_reset(leg);
	}
	put_pid(d->pause.owner);
	d->pause.owner = NULL;
}

/* A pause remains only if the table was never resumed, and so never suspended. */
void dnvme_pause_exit(struct dnvme *d)
{
	cancel_delayed_work_sync(&d->pause.work);
	put_pid(d->pause.owner);
}
