// SPDX-License-Identifier: GPL-2.0-only

#include <linux/configfs.h>
#include <linux/kthread.h>
#include <linux/list.h>
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "layout.h"
#include "release.h"

static bool release_threads = true;
module_param(release_threads, bool, 0644);
MODULE_PARM_DESC(release_threads, "Release closed TCP queues outside nvmet's workers (default: Y)");

/**
 * struct release - a queue that a thread releases
 * @entry: in release_queues, oldest first
 * @number: increases along the list
 * @work: the release work of the queue, which frees it
 * @transport: pinned while the thread runs its code
 */
struct release {
	struct list_head entry;
	u64 number;
	struct work_struct *work;
	struct module *transport;
};

/**
 * struct release_caller - a task that calls a hooked function, and must reach the original
 * @entry: in release_callers
 * @task: the task
 */
struct release_caller {
	struct list_head entry;
	const struct task_struct *task;
};

static DECLARE_WAIT_QUEUE_HEAD(release_ended);
static DEFINE_SPINLOCK(release_lock);	/* protects the following */
static LIST_HEAD(release_queues);
static LIST_HEAD(release_callers);
static u64 release_last_number;
static struct module *release_transport;
static enum { RELEASE_WAITING, RELEASE_ENABLED, RELEASE_STOPPED } release_state;

void nvmet_mp_release_enable(struct module *transport)
{
	spin_lock(&release_lock);
	if (release_state == RELEASE_WAITING) {
		release_transport = transport;
		release_state = RELEASE_ENABLED;
	}
	spin_unlock(&release_lock);
}

bool nvmet_mp_release_is_nested(void)
{
	struct release_caller *caller;
	bool found = false;

	spin_lock(&release_lock);
	list_for_each_entry(caller, &release_callers, entry)
		found |= caller->task == current;
	spin_unlock(&release_lock);
	return found;
}

static void nvmet_mp_release_add_caller(struct release_caller *caller)
{
	caller->task = current;
	spin_lock(&release_lock);
	list_add(&caller->entry, &release_callers);
	spin_unlock(&release_lock);
}

static void nvmet_mp_release_unlist(struct list_head *entry)
{
	spin_lock(&release_lock);
	list_del(entry);
	wake_up_all(&release_ended);
	spin_unlock(&release_lock);
}

/* Returns NULL if the worker must release the queue itself. */
static struct release *nvmet_mp_release_begin(struct work_struct *work)
{
	struct release *release;
	bool listed;

	if (!READ_ONCE(release_threads))
		return NULL;
	release = kmalloc(sizeof(*release), GFP_NOIO | __GFP_NOWARN);
	if (!release)
		return NULL;
	release->work = work;
	spin_lock(&release_lock);
	listed = release_state == RELEASE_ENABLED && try_module_get(release_transport);
	if (listed) {
		release->transport = release_transport;
		release->number = ++release_last_number;
		list_add_tail(&release->entry, &release_queues);
	}
	spin_unlock(&release_lock);
	if (listed)
		return release;
	kfree(release);
	return NULL;
}

static void nvmet_mp_release_end(struct release *release)
{
	module_put(release->transport);
	nvmet_mp_release_unlist(&release->entry);
	kfree(release);
}

/* The hook ignores this call, because it does not come from a worker. */
static int nvmet_mp_release_thread(void *data)
{
	struct release *release = data;

	release->work->func(release->work);
	nvmet_mp_release_end(release);
	return 0;
}

void nvmet_mp_release_queue(struct work_struct *work)
{
	struct release *release = nvmet_mp_release_begin(work);
	struct release_caller caller;

	if (release && !IS_ERR(kthread_run(nvmet_mp_release_thread, release, "nvmet-release")))
		return;
	if (release)
		nvmet_mp_release_end(release);
	nvmet_mp_release_add_caller(&caller);
	work->func(work);
	nvmet_mp_release_unlist(&caller.entry);
}

static bool nvmet_mp_release_has_ended(u64 number)
{
	struct release *oldest;
	bool ended;

	spin_lock(&release_lock);
	oldest = list_first_entry_or_null(&release_queues, struct release, entry);
	ended = !oldest || oldest->number > number;
	spin_unlock(&release_lock);
	return ended;
}

/* Waits for every queue that was closed before the call. */
static void nvmet_mp_release_flush(void)
{
	u64 newest;

	flush_workqueue(nvmet_wq);
	spin_lock(&release_lock);
	newest = release_last_number;
	spin_unlock(&release_lock);
	wait_event(release_ended, nvmet_mp_release_has_ended(newest));
}

void nvmet_mp_release_port(struct config_item *item)
{
	struct release_caller caller;

	nvmet_mp_release_add_caller(&caller);
	nvmet_mp_release_flush();
	item->ci_type->ct_item_ops->release(item);
	nvmet_mp_release_unlist(&caller.entry);
}

void nvmet_mp_release_stop(void)
{
	spin_lock(&release_lock);
	release_state = RELEASE_STOPPED;
	spin_unlock(&release_lock);
	nvmet_mp_release_flush();
}

static bool nvmet_mp_release_try_reset(void)
{
	bool idle;

	spin_lock(&release_lock);
	idle = list_empty(&release_callers);
	if (idle)
		release_state = RELEASE_WAITING;
	spin_unlock(&release_lock);
	return idle;
}

void nvmet_mp_release_reset(void)
{
	wait_event(release_ended, nvmet_mp_release_try_reset());
}
