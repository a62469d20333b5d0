// SPDX-License-Identifier: GPL-2.0-only

#include <linux/jiffies.h>
#include <linux/list.h>
#include <linux/moduleparam.h>
#include <linux/pid.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/string.h>
#include <linux/workqueue.h>

#include "../../compat/workqueue.h"
#include "command.h"
#include "layout.h"
#include "pending.h"

/*
 * The specification allows one command for each controller, and that one is always accepted, so
 * no host can crowd out another. These limits bound the excess. A Linux host's admin queue has
 * 32 entries.
 */
#define MAX_PER_CTRL 32
#define MAX_PER_HOST 256
/* The retry delay in completions that the module generates itself: 500 ms. */
#define RETRY_100MS 5

static unsigned int answer_ms = 10000;
module_param(answer_ms, uint, 0644);
MODULE_PARM_DESC(answer_ms, "Time in ms that a command waits for its answer; keep it well below the initiators' timeout (default: 10000)");

/* A command that waits for its answer. Protected by lock while it is listed. */
struct pending {
	struct list_head entry;
	struct nvmet_req *req;
	unsigned long deadline;		/* in jiffies */
	bool taken;
	struct nvmet_mpath_ext_command command;
};

DECLARE_WAIT_QUEUE_HEAD(pending_wait);

static DEFINE_SPINLOCK(lock);		/* protects the variables below and the listed commands */
static LIST_HEAD(all);			/* pending commands, oldest first */
static const struct file *reader_file;
static struct pid *reader_pid;		/* the process that opened reader_file */
static u64 last_id;

static void nvmet_mp_pending_expire_work(struct work_struct *work);
static DECLARE_DELAYED_WORK(expire, nvmet_mp_pending_expire_work);

static void nvmet_mp_complete_req(struct nvmet_req *req, u16 status, u64 result)
{
	nvmet_mp_req_cqe(req)->result.u64 = cpu_to_le64(result);
	nvmet_req_complete(req, status);
}

/*
 * Completes a command that got no answer. The status is "in progress" if the reader still
 * exists and has read the command. Otherwise it is "no agent", so that the initiator can try
 * another path.
 */
static void nvmet_mp_complete_unanswered(struct pending *pending, bool reader)
{
	u16 status = reader && pending->taken ? NVME_MPATH_EXT_SC_IN_PROGRESS :
						NVME_MPATH_EXT_SC_NO_AGENT;

	nvmet_mp_complete_req(pending->req, status, RETRY_100MS << NVME_MPATH_EXT_RETRY_SHIFT);
	kfree(pending);
}

static void nvmet_mp_complete_all_unanswered(struct list_head *list, bool reader)
{
	struct pending *pending, *next;

	list_for_each_entry_safe(pending, next, list, entry)
		nvmet_mp_complete_unanswered(pending, reader);
}

static struct pending *nvmet_mp_pending_alloc(struct nvmet_req *req)
{
	struct pending *pending = kzalloc(sizeof(*pending), GFP_ATOMIC);
	const struct nvmet_ctrl *ctrl = nvmet_mp_sq_ctrl(nvmet_mp_req_sq(req));

	if (!pending)
		return NULL;
	pending->req = req;
	pending->deadline = jiffies + msecs_to_jiffies(answer_ms);
	pending->command.head.version = NVMET_MPATH_EXT_VERSION;
	pending->command.head.size = sizeof(pending->command);
	pending->command.cntlid = nvmet_mp_cntlid(ctrl);
	strscpy(pending->command.subsysnqn, nvmet_mp_subsysnqn(ctrl), NVMET_MPATH_EXT_NQN_LEN);
	strscpy(pending->command.hostnqn, nvmet_mp_hostnqn(ctrl), NVMET_MPATH_EXT_NQN_LEN);
	return pending;
}

/*
 * Returns whether a live process has the device open. A killed process keeps its files open
 * while one of its threads waits for I/O, and does not count. If the opener no longer exists at
 * all, it has passed the file to another process, which counts.
 */
static bool nvmet_mp_has_reader(void)
{
	struct task_struct *task;
	bool is_dead;

	lockdep_assert_held(&lock);
	rcu_read_lock();
	task = pid_task(reader_pid, PIDTYPE_TGID);
	is_dead = task && (READ_ONCE(task->signal->flags) & SIGNAL_GROUP_EXIT);
	rcu_read_unlock();
	return reader_file && !is_dead;
}

/* Controller IDs are unique across all subsystems of nvmet. */
static bool nvmet_mp_pending_exceeds_limit(const struct nvmet_mpath_ext_command *command)
{
	unsigned int of_ctrl = 0, of_host = 0;
	struct pending *other;

	lockdep_assert_held(&lock);
	list_for_each_entry(other, &all, entry) {
		of_ctrl += other->command.cntlid == command->cntlid;
		of_host += !strcmp(other->command.hostnqn, command->hostnqn);
	}
	return of_ctrl >= MAX_PER_CTRL || (of_ctrl && of_host >= MAX_PER_HOST);
}

/* Returns 0 if the command was queued, or the status with which to complete it now. */
static u16 nvmet_mp_pending_add(struct pending *pending)
{
	unsigned long flags;
	u16 status = 0;

	spin_lock_irqsave(&lock, flags);
	if (!nvmet_mp_has_reader()) {
		status = NVME_MPATH_EXT_SC_NO_AGENT;
	} else if (nvmet_mp_pending_exceeds_limit(&pending->command)) {
		status = NVME_MPATH_EXT_SC_IN_PROGRESS;
	} else {
		pending->command.id = ++last_id;
		list_add_tail(&pending->entry, &all);
		mod_delayed_work(system_percpu_wq, &expire, 0);
	}
	spin_unlock_irqrestore(&lock, flags);
	return status;
}

void nvmet_mp_pending_execute(struct nvmet_req *req)
{
	struct pending *pending;
	u16 status;

	if (!nvmet_check_transfer_len(req, 0))
		return;
	pending = nvmet_mp_pending_alloc(req);
	if (!pending) {
		nvmet_mp_complete_req(req, NVME_MPATH_EXT_SC_IN_PROGRESS,
				      RETRY_100MS << NVME_MPATH_EXT_RETRY_SHIFT);
		return;
	}
	status = nvmet_mp_command_decode(nvmet_mp_req_cmd(req), &pending->command);
	if (!status)
		status = nvmet_mp_pending_add(pending);
	if (!status) {
		wake_up(&pending_wait);
		return;
	}
	kfree(pending);
	nvmet_mp_complete_req(req, status, 0);
}

static void nvmet_mp_pending_remove(struct pending *pending)
{
	lockdep_assert_held(&lock);
	list_del(&pending->entry);
}

/* answer_ms can change at run time, so the oldest command does not always expire first. */
static void nvmet_mp_pending_expire_work(struct work_struct *work)
{
	struct pending *pending, *next;
	unsigned long now = jiffies;
	LIST_HEAD(expired);
	long left = LONG_MAX;

	spin_lock_irq(&lock);
	list_for_each_entry_safe(pending, next, &all, entry) {
		if (time_before(now, pending->deadline)) {
			left = min_t(long, left, pending->deadline - now);
			continue;
		}
		nvmet_mp_pending_remove(pending);
		list_add_tail(&pending->entry, &expired);
	}
	if (left != LONG_MAX)
		queue_delayed_work(system_percpu_wq, &expire, left);
	spin_unlock_irq(&lock);
	nvmet_mp_complete_all_unanswered(&expired, true);
}

/* Makes @file, which may be NULL, the reader. Moves all pending commands to @left. */
static void nvmet_mp_change_reader(const struct file *file, struct list_head *left)
{
	lockdep_assert_held(&lock);
	put_pid(reader_pid);
	reader_pid = file ? get_pid(task_tgid(current)) : NULL;
	reader_file = file;
	list_splice_init(&all, left);
}

int nvmet_mp_pending_open(const struct file *file)
{
	LIST_HEAD(left);
	int r = 0;

	spin_lock_irq(&lock);
	if (nvmet_mp_has_reader())
		r = -EBUSY;
	else
		nvmet_mp_change_reader(file, &left);
	spin_unlock_irq(&lock);
	wake_up(&pending_wait);
	nvmet_mp_complete_all_unanswered(&left, false);
	return r;
}

void nvmet_mp_pending_close(const struct file *file)
{
	LIST_HEAD(left);

	spin_lock_irq(&lock);
	if (file == reader_file)
		nvmet_mp_change_reader(NULL, &left);
	spin_unlock_irq(&lock);
	nvmet_mp_complete_all_unanswered(&left, false);
}

void nvmet_mp_pending_drop(const struct nvmet_ctrl *ctrl)
{
	struct pending *pending, *next;
	LIST_HEAD(left);

	spin_lock_irq(&lock);
	list_for_each_entry_safe(pending, next, &all, entry) {
		if (nvmet_mp_sq_ctrl(nvmet_mp_req_sq(pending->req)) != ctrl)
			continue;
		nvmet_mp_pending_remove(pending);
		list_add_tail(&pending->entry, &left);
	}
	spin_unlock_irq(&lock);
	nvmet_mp_complete_all_unanswered(&left, false);
}

static struct pending *nvmet_mp_pending_oldest_unread(void)
{
	struct pending *pending;

	lockdep_assert_held(&lock);
	list_for_each_entry(pending, &all, entry)
		if (!pending->taken)
			return pending;
	return NULL;
}

static struct pending *nvmet_mp_pending_find(u64 id)
{
	struct pending *pending;

	lockdep_assert_held(&lock);
	list_for_each_entry(pending, &all, entry)
		if (pending->command.id == id)
			return pending;
	return NULL;
}

__poll_t nvmet_mp_pending_poll(const struct file *file)
{
	__poll_t events = EPOLLOUT | EPOLLWRNORM;

	spin_lock_irq(&lock);
	if (file != reader_file)
		events |= EPOLLIN | EPOLLRDNORM | EPOLLERR;
	else if (nvmet_mp_pending_oldest_unread())
		events |= EPOLLIN | EPOLLRDNORM;
	spin_unlock_irq(&lock);
	return events;
}

int nvmet_mp_pending_take(const struct file *file, struct nvmet_mpath_ext_command *command)
{
	struct pending *pending;
	int r = 0;

	spin_lock_irq(&lock);
	pending = nvmet_mp_pending_oldest_unread();
	if (file != reader_file) {
		r = -ESTALE;
	} else if (!pending) {
		r = -EAGAIN;
	} else {
		pending->taken = true;
		*command = pending->command;
	}
	spin_unlock_irq(&lock);
	return r;
}

void nvmet_mp_pending_requeue(u64 id)
{
	struct pending *pending;

	spin_lock_irq(&lock);
	pending = nvmet_mp_pending_find(id);
	if (pending)
		pending->taken = false;
	spin_unlock_irq(&lock);
}

int nvmet_mp_pending_answer(const struct file *file, const struct nvmet_mpath_ext_answer *answer)
{
	struct pending *pending;

	spin_lock_irq(&lock);
	pending = nvmet_mp_pending_find(answer->id);
	if (pending && (!pending->taken || file != reader_file))
		pending = NULL;
	if (pending)
		nvmet_mp_pending_remove(pending);
	spin_unlock_irq(&lock);
	if (!pending)
		return -ENOENT;
	nvmet_mp_complete_req(pending->req, answer->status, nvmet_mp_command_result(answer));
	kfree(pending);
	return 0;
}

void nvmet_mp_pending_exit(void)
{
	cancel_delayed_work_sync(&expire);
}
