// SPDX-License-Identifier: GPL-2.0-only

#include <linux/atomic.h>
#include <linux/blk-mq.h>
#include <linux/blkdev.h>
#include <linux/delay.h>
#include <linux/device.h>
#include <linux/err.h>
#include <linux/jiffies.h>
#include <linux/kref.h>
#include <linux/ktime.h>
#include <linux/list.h>
#include <linux/moduleparam.h>
#include <linux/mutex.h>
#include <linux/percpu-refcount.h>
#include <linux/rcupdate.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "admin.h"
#include "break.h"
#include "layout.h"

/*
 * Not to be confused with how long a sender waits. The NVMe host tears a controller
 * down that has not answered in this time, and with it what others have in flight.
 */
static unsigned int command_timeout_ms = 60000;
module_param(command_timeout_ms, uint, 0644);
MODULE_PARM_DESC(command_timeout_ms, "after how long without an answer to Set Namespace Active the NVMe host gives the controller up, in ms (60000)");

/* So many commands in a row; one may be lost because the controller has just come. */
#define ADMIN_MAX_LOSSES 3

/* How long the NVMe host gets for commands that time out, and how often. */
#define ADMIN_END_MS 100
#define ADMIN_END_TRIES 10

struct admin {
	struct list_head entry;		/* in all, guarded by all_lock */
	struct kref ref;		/* of each path, and of each command on its way */
	struct nvme_ctrl *ctrl;
	struct device *device;		/* the controller's: keeps ctrl from being reused */
	struct request_queue *q;
	struct layout layout;
	struct work_struct free;
	struct delayed_work silence;	/* has a reference while it is pending or runs */
	spinlock_t lock;		/* guards what follows */
	bool busy;			/* with a command of admin_ask(), or about to be */
	struct waiter *waiter;		/* whose turn that is; NULL: it has left */
	struct list_head line;		/* of those who wait for their turn, oldest first */
	struct list_head users;		/* who hears that it is lost */
	unsigned int losses;		/* commands since one got through */
	bool watching;			/* a command of admin_watch() is on its way */
	u64 watched_ns;			/* when the last one was sent */
};

/* On the stack of admin_ask(). Guarded by the lock of the queue. */
struct waiter {
	struct list_head entry;		/* in the line, until it has its turn */
	struct admin_user *user;
	struct admin_answer *answer;
	bool has_turn;
	bool done;
};

static DEFINE_MUTEX(all_lock);
static LIST_HEAD(all);
static atomic_t nr_admins;
static DECLARE_WAIT_QUEUE_HEAD(none_left);
static struct workqueue_struct *admin_wq;
/* Has a rescuer: queued I/O waits until the connection to a dead target is ended. */
static struct workqueue_struct *admin_silence_wq;

/* ---- From the path to the queue ------------------------------------------ */

static struct nvme_ctrl *controller_of(struct block_device *bdev, const char **reason)
{
	const struct device *parent = disk_to_dev(bdev->bd_disk)->parent;
	const struct blk_mq_tag_set *set = bdev_get_queue(bdev)->tag_set;
	const char *class = parent && parent->class ? parent->class->name : "";

	if (!strcmp(class, "nvme-subsystem")) {
		*reason = "NVMe's own multipath has it: load nvme_core with multipath=N";
		return ERR_PTR(-EOPNOTSUPP);
	}
	if (strcmp(class, "nvme") || !set || dev_get_drvdata(parent) != set->driver_data) {
		*reason = "this is no namespace of the NVMe host: use another activation";
		return ERR_PTR(-EOPNOTSUPP);
	}
	return set->driver_data;
}

static struct admin *find(const struct nvme_ctrl *ctrl)
{
	struct admin *admin;

	lockdep_assert_held(&all_lock);
	list_for_each_entry(admin, &all, entry)
		if (admin->ctrl == ctrl && kref_get_unless_zero(&admin->ref))
			return admin;
	return NULL;
}

static void free_work(struct work_struct *work)
{
	struct admin *admin = container_of(work, struct admin, free);

	mutex_lock(&all_lock);
	list_del(&admin->entry);
	mutex_unlock(&all_lock);
	blk_put_queue(admin->q);
	put_device(admin->device);
	kfree(admin);
	if (atomic_dec_and_test(&nr_admins))
		wake_up_all(&none_left);
}

/* Often in a context that cannot sleep. */
static void release(struct kref *ref)
{
	struct admin *admin = container_of(ref, struct admin, ref);

	queue_work(admin_wq, &admin->free);
}

static bool time_out(struct request *rq, void *any)
{
	blk_abort_request(rq);
	*(bool *)any = true;
	return true;
}

/* Returns whether there was anything. */
static bool time_out_all(struct admin *admin)
{
	bool any = false;

	/* The tags stay for as long as somebody uses the queue. */
	if (percpu_ref_tryget(&admin->q->q_usage_counter)) {
		blk_mq_tagset_busy_iter(admin->q->tag_set, time_out, &any);
		percpu_ref_put(&admin->q->q_usage_counter);
	}
	return any;
}

/*
 * No sign of life: all commands time out now. For the first one the NVMe host ends the
 * connection, the others it completes, and that one the next time. Left alone it looks
 * at time-outs once a second, and Linux 6.1 does not end a connection before a keep-alive
 * of its own has timed out.
 */
static void silence_work(struct work_struct *work)
{
	struct admin *admin = container_of(to_delayed_work(work), struct admin, silence);
	int tries;

	for (tries = 0; tries < ADMIN_END_TRIES && time_out_all(admin); tries++)
		msleep(ADMIN_END_MS);
	admin_put(admin);
}

static struct admin *make(struct device *device, struct nvme_ctrl *ctrl, struct request_queue *q,
			  const struct layout *layout)
{
	struct admin *admin = kzalloc(sizeof(*admin), GFP_KERNEL);

	lockdep_assert_held(&all_lock);
	if (!admin)
		return ERR_PTR(-ENOMEM);
	if (!blk_get_queue(q)) {
		kfree(admin);
		return ERR_PTR(-ENODEV);
	}
	admin->ctrl = ctrl;
	admin->q = q;
	admin->layout = *layout;
	admin->device = get_device(device);
	kref_init(&admin->ref);
	INIT_WORK(&admin->free, free_work);
	INIT_DELAYED_WORK(&admin->silence, silence_work);
	spin_lock_init(&admin->lock);
	INIT_LIST_HEAD(&admin->line);
	INIT_LIST_HEAD(&admin->users);
	list_add(&admin->entry, &all);
	atomic_inc(&nr_admins);
	return admin;
}

struct admin *admin_get(struct block_device *bdev, const char **reason)
{
	struct nvme_ctrl *ctrl = controller_of(bdev, reason);
	struct layout layout = layout_in_force();
	struct request_queue *q;
	struct admin *admin;

	if (IS_ERR(ctrl))
		return ERR_CAST(ctrl);
	*reason = "say in parameter layout where this kernel has the fields";
	q = layout_admin_queue(&layout, ctrl, bdev_get_queue(bdev)->tag_set);
	if (IS_ERR(q))
		return ERR_CAST(q);
	*reason = "out of memory, or its controller is being removed";
	mutex_lock(&all_lock);
	admin = find(ctrl) ?: make(disk_to_dev(bdev->bd_disk)->parent, ctrl, q, &layout);
	mutex_unlock(&all_lock);
	return admin;
}

void admin_put(struct admin *admin)
{
	kref_put(&admin->ref, release);
}

/* ---- Who has to know ----------------------------------------------------- */

void admin_join(struct admin *admin, struct admin_user *user)
{
	init_waitqueue_head(&user->wait);
	spin_lock_irq(&admin->lock);
	list_add_tail(&user->entry, &admin->users);
	spin_unlock_irq(&admin->lock);
}

void admin_leave(struct admin *admin, struct admin_user *user)
{
	spin_lock_irq(&admin->lock);
	list_del(&user->entry);
	spin_unlock_irq(&admin->lock);
}

/* What the NVMe host says itself of a command that did not get through. */
static bool is_lost(u16 status)
{
	u16 code = status & SNA_CODE_MASK;

	return code == NVME_SC_HOST_PATH_ERROR || code == NVME_SC_HOST_ABORTED_CMD;
}

static void tell(struct admin *admin)
{
	struct admin_user *user;

	lockdep_assert_held(&admin->lock);
	list_for_each_entry(user, &admin->users, entry)
		user->lost(user);
}

/*
 * When connections end while the NVMe host makes them, it takes the controller for live
 * afterwards and does not notice: a reset mends that. It is refused while the controller
 * is connecting, or being removed.
 */
static void mend(struct admin *admin)
{
	if (!nvme_reset_ctrl(admin->ctrl))
		dev_warn(admin->device, "is live, and nothing gets through: reset\n");
}

/* Of each command that has ended. Returns whether it is time to mend. */
static bool note_status(struct admin *admin, u16 status)
{
	lockdep_assert_held(&admin->lock);
	admin->losses = is_lost(status) ? admin->losses + 1 : 0;
	if (admin->losses)
		tell(admin);
	return admin->losses >= ADMIN_MAX_LOSSES;
}

/* ---- Whose turn it is ---------------------------------------------------- */

/* No command of admin_ask() is on its way: the first in the line may send, if there is one. */
static void call_next(struct admin *admin)
{
	struct waiter *next = list_first_entry_or_null(&admin->line, struct waiter, entry);

	lockdep_assert_held(&admin->lock);
	admin->waiter = next;
	admin->busy = next;
	if (!next)
		return;
	list_del(&next->entry);
	WRITE_ONCE(next->has_turn, true);
	wake_up(&next->user->wait);
}

static void line_up(struct admin *admin, struct waiter *waiter)
{
	spin_lock_irq(&admin->lock);
	list_add_tail(&waiter->entry, &admin->line);
	if (!admin->busy)
		call_next(admin);
	spin_unlock_irq(&admin->lock);
}

/* It has sent nothing. Its turn may have come just as it gave up. */
static void step_aside(struct admin *admin, struct waiter *waiter)
{
	spin_lock_irq(&admin->lock);
	if (waiter->has_turn)
		call_next(admin);
	else
		list_del(&waiter->entry);
	spin_unlock_irq(&admin->lock);
}

static bool is_cancelled(const struct admin_user *user)
{
	return READ_ONCE(*user->cancelled);
}

/* Returns how many of the jiffies are left, or an errno. */
static long wait_for_turn(const struct waiter *waiter, long left)
{
	struct admin_user *user = waiter->user;

	left = wait_event_timeout(user->wait, READ_ONCE(waiter->has_turn) || is_cancelled(user),
				  left);
	if (is_cancelled(user))
		return -ECANCELED;
	return left ?: -EBUSY;
}

/* ---- A command and its answer -------------------------------------------- */

/* What is not answered within @limit_ms costs the controller its connection. */
static int send(struct admin *admin, struct nvme_command *cmd, blk_mq_req_flags_t flags,
		unsigned int limit_ms, rq_end_io_fn *end_io)
{
	struct request *rq = blk_mq_alloc_request(admin->q, REQ_OP_DRV_IN,
						  flags | BLK_MQ_REQ_NOWAIT);

	if (IS_ERR(rq))
		return PTR_ERR(rq) == -ENODEV ? -ENODEV : -EBUSY;
	nvme_init_request(rq, cmd);
	rq->timeout = msecs_to_jiffies(limit_ms);
	rq->end_io = end_io;
	rq->end_io_data = admin;
	kref_get(&admin->ref);
	blk_execute_rq_nowait(rq, false);
	return 0;
}

static enum rq_end_io_ret answered(struct request *rq, blk_status_t outcome)
{
	struct admin *admin = rq->end_io_data;
	u16 status = layout_status(&admin->layout, rq);
	u64 result = layout_result(&admin->layout, rq);
	struct waiter *waiter;
	unsigned long flags;
	bool broken;

	/* Before the next one takes a tag: with both reserved ones ours, a keep-alive has none. */
	blk_mq_free_request(rq);
	spin_lock_irqsave(&admin->lock, flags);
	waiter = admin->waiter;
	if (waiter) {
		waiter->answer->outcome = outcome;
		waiter->answer->status = status;
		waiter->answer->result = result;
		WRITE_ONCE(waiter->done, true);
		wake_up(&waiter->user->wait);
	}
	call_next(admin);
	broken = note_status(admin, status);
	spin_unlock_irqrestore(&admin->lock, flags);
	if (broken)
		mend(admin);
	admin_put(admin);
	return RQ_END_IO_NONE;
}

/*
 * Only a fabrics controller has reserved tags on every kernel: with one it gets
 * through whatever else the queue is full of.
 */
static blk_mq_req_flags_t best_tag(const struct admin *admin)
{
	return admin->q->tag_set->reserved_tags && !mp_break_tag() ? BLK_MQ_REQ_RESERVED : 0;
}

/* Afterwards nobody writes to the waiter any more. Returns whether the answer came first. */
static bool leave(struct admin *admin, const struct waiter *waiter)
{
	bool done;

	spin_lock_irq(&admin->lock);
	done = waiter->done;
	if (!done)
		admin->waiter = NULL;
	spin_unlock_irq(&admin->lock);
	return done;
}

int admin_ask(struct admin *admin, struct admin_user *user, struct nvme_command *cmd,
	      unsigned int timeout_ms, struct admin_answer *answer)
{
	struct waiter waiter = { .user = user, .answer = answer };
	unsigned int limit_ms = max(timeout_ms, command_timeout_ms);
	long left;
	int r;

	line_up(admin, &waiter);
	left = wait_for_turn(&waiter, msecs_to_jiffies(timeout_ms));
	answer->sent_ns = ktime_get_ns();
	r = left < 0 ? left : send(admin, cmd, best_tag(admin), limit_ms, answered);
	if (r) {
		step_aside(admin, &waiter);
		return r;
	}
	wait_event_timeout(user->wait, READ_ONCE(waiter.done) || is_cancelled(user), left);
	if (leave(admin, &waiter))
		return 0;
	if (is_cancelled(user))
		return -ECANCELED;
	return jiffies_to_msecs(left) < timeout_ms / 2 ? -EBUSY : -ETIMEDOUT;
}

/* ---- A sign of life ------------------------------------------------------ */

static void expect_answer(struct admin *admin, unsigned int within_ms)
{
	kref_get(&admin->ref);
	if (!queue_delayed_work(admin_silence_wq, &admin->silence, msecs_to_jiffies(within_ms)))
		admin_put(admin);
}

static void expect_nothing(struct admin *admin)
{
	if (cancel_delayed_work(&admin->silence))
		admin_put(admin);
}

/* One command is enough for all paths through the controller. */
static bool begin_watch(struct admin *admin, unsigned int interval_ms)
{
	u64 now = ktime_get_ns();
	bool due;

	spin_lock_irq(&admin->lock);
	due = !admin->watching && now >= admin->watched_ns + interval_ms * (u64)NSEC_PER_MSEC;
	if (due) {
		admin->watching = true;
		admin->watched_ns = now;
	}
	spin_unlock_irq(&admin->lock);
	return due;
}

static void abandon_watch(struct admin *admin)
{
	expect_nothing(admin);
	spin_lock_irq(&admin->lock);
	admin->watching = false;
	spin_unlock_irq(&admin->lock);
}

static enum rq_end_io_ret watched(struct request *rq, blk_status_t outcome)
{
	struct admin *admin = rq->end_io_data;
	unsigned long flags;
	bool broken;

	expect_nothing(admin);
	spin_lock_irqsave(&admin->lock, flags);
	admin->watching = false;
	broken = note_status(admin, layout_status(&admin->layout, rq));
	spin_unlock_irqrestore(&admin->lock, flags);
	if (broken)
		mend(admin);
	admin_put(admin);
	return RQ_END_IO_FREE;
}

/*
 * Beside a command of admin_ask(), which may be another head's and take a minute. So with
 * an ordinary tag: there are two reserved ones, and the NVMe host resets a controller that
 * has none left for a keep-alive of its own.
 */
void admin_watch(struct admin *admin, unsigned int interval_ms, unsigned int silence_ms)
{
	struct nvme_command cmd = { .common.opcode = nvme_admin_keep_alive };

	if (!begin_watch(admin, interval_ms))
		return;
	if (silence_ms)
		expect_answer(admin, silence_ms);
	if (send(admin, &cmd, 0, silence_ms ?: command_timeout_ms, watched))
		abandon_watch(admin);
}

/* Without the lock of the queue, which tell() may hold further up. */
void admin_cancelled(struct admin_user *user)
{
	wake_up(&user->wait);
}

/* ---- Module -------------------------------------------------------------- */

int admin_init(void)
{
	admin_wq = alloc_workqueue("nvme_mpath_ext_admin", 0, 0);
	if (!admin_wq)
		return -ENOMEM;
	admin_silence_wq = alloc_workqueue("nvme_mpath_ext_silence", WQ_MEM_RECLAIM, 0);
	if (!admin_silence_wq) {
		destroy_workqueue(admin_wq);
		return -ENOMEM;
	}
	return 0;
}

/* The grace period is for those who are about to return from answered() or watched(). */
void admin_exit(void)
{
	wait_event(none_left, !atomic_read(&nr_admins));
	destroy_workqueue(admin_silence_wq);
	destroy_workqueue(admin_wq);
	synchronize_rcu_tasks();
}
