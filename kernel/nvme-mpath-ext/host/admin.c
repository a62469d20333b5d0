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

#include "../../compat/request.h"
#include "../../compat/workqueue.h"
#include "admin.h"
#include "break.h"
#include "layout.h"

/*
 * This is not the time for which a caller waits. When this timeout expires, the NVMe host tears
 * down the controller, including the commands that other users have in flight.
 */
static unsigned int command_timeout_ms = 60000;
module_param(command_timeout_ms, uint, 0644);
MODULE_PARM_DESC(command_timeout_ms, "Timeout of Set Namespace Active in ms, after which the NVMe host drops the connection (default: 60000)");

/*
 * Consecutive transport errors before a controller is reset. A single error is normal while the
 * controller is coming up.
 */
#define ADMIN_MAX_LOSSES 3

/* Interval and number of the attempts to abort all commands after a heartbeat timeout. */
#define ADMIN_END_MS 100
#define ADMIN_END_TRIES 10

/* One per controller. ctrl, device and q are constant. */
struct admin {
	struct list_head entry;		/* in the list "all"; protected by all_lock */
	struct kref ref;		/* one per path and per command in flight */
	struct nvme_ctrl *ctrl;
	struct device *device;		/* pins ctrl, so that its address is not reused */
	struct request_queue *q;
	struct work_struct free;
	/* Holds a reference while it is pending or running. */
	struct delayed_work heartbeat_work;
	spinlock_t lock;		/* protects the fields below */
	bool busy;			/* mp_admin_execute() owns the queue for a command */
	struct waiter *waiter;		/* sender of that command; NULL if it stopped waiting */
	struct list_head waiters;		/* senders that wait for the queue, oldest first */
	struct list_head users;		/* notified when the connection is lost */
	unsigned int losses;		/* consecutive transport errors */
	bool heartbeat_in_flight;			/* a Keep Alive is in flight */
	u64 heartbeat_sent_ns;			/* submission time of the last Keep Alive */
};

/* Lives on the stack of mp_admin_execute(). Protected by admin->lock. */
struct waiter {
	struct list_head entry;		/* in admin->waiters until has_turn is set */
	struct admin_user *user;
	struct admin_answer *answer;
	bool has_turn;
	bool done;
};

static DEFINE_MUTEX(all_lock);
static LIST_HEAD(all);
static atomic_t nr_admins;
static DECLARE_WAIT_QUEUE_HEAD(all_freed);
static struct workqueue_struct *admin_wq;
/* Needs a rescuer, because queued I/O waits until the connection to a dead target is torn down. */
static struct workqueue_struct *admin_heartbeat_wq;

/* ---- Lookup and lifetime ---- */

static struct nvme_ctrl *mp_admin_get_ctrl(struct block_device *bdev, const char **reason)
{
	const struct device *parent = disk_to_dev(bdev->bd_disk)->parent;
	const struct blk_mq_tag_set *set = bdev_get_queue(bdev)->tag_set;
	const char *class = parent && parent->class ? parent->class->name : "";

	if (!strcmp(class, "nvme-subsystem")) {
		*reason = "native NVMe multipath is enabled: load nvme_core with multipath=N";
		return ERR_PTR(-EOPNOTSUPP);
	}
	if (strcmp(class, "nvme") || !set || dev_get_drvdata(parent) != set->driver_data) {
		*reason = "not an NVMe namespace: use another activation method";
		return ERR_PTR(-EOPNOTSUPP);
	}
	return set->driver_data;
}

static struct admin *mp_admin_find(const struct nvme_ctrl *ctrl)
{
	struct admin *admin;

	lockdep_assert_held(&all_lock);
	list_for_each_entry(admin, &all, entry)
		if (admin->ctrl == ctrl && kref_get_unless_zero(&admin->ref))
			return admin;
	return NULL;
}

static void mp_admin_free_work(struct work_struct *work)
{
	struct admin *admin = container_of(work, struct admin, free);

	mutex_lock(&all_lock);
	list_del(&admin->entry);
	mutex_unlock(&all_lock);
	blk_put_queue(admin->q);
	put_device(admin->device);
	kfree(admin);
	if (atomic_dec_and_test(&nr_admins))
		wake_up_all(&all_freed);
}

/* Often called in atomic context, so a work item frees the structure. */
static void mp_admin_release(struct kref *ref)
{
	struct admin *admin = container_of(ref, struct admin, ref);

	queue_work(admin_wq, &admin->free);
}

static bool mp_admin_abort_request(struct request *rq, void *any)
{
	blk_abort_request(rq);
	*(bool *)any = true;
	return true;
}

/* Aborts all requests of the admin tag set. Returns whether there were any. */
static bool mp_admin_abort_all(struct admin *admin)
{
	bool any = false;

	/* The usage counter keeps the tag set alive. */
	if (percpu_ref_tryget(&admin->q->q_usage_counter)) {
		blk_mq_tagset_busy_iter(admin->q->tag_set, mp_admin_abort_request, &any);
		percpu_ref_put(&admin->q->q_usage_counter);
	}
	return any;
}

/*
 * The heartbeat timed out, so force all admin commands to time out now. The NVMe host tears
 * down the connection for the first command and completes the others. It completes the first
 * command in the next round. Without this, the NVMe host checks timeouts only once per second,
 * and Linux 6.1 keeps the connection until its own keep-alive has timed out.
 */
static void mp_admin_heartbeat_timeout_work(struct work_struct *work)
{
	struct admin *admin = container_of(to_delayed_work(work), struct admin, heartbeat_work);
	int tries;

	for (tries = 0; tries < ADMIN_END_TRIES && mp_admin_abort_all(admin); tries++)
		msleep(ADMIN_END_MS);
	mp_admin_put(admin);
}

/*
 * Returns a reference to the admin queue, or NULL. The NVMe host deletes the disks before it
 * destroys that queue, and destroying a queue waits for an RCU grace period.
 */
static struct request_queue *mp_admin_get_queue(struct gendisk *disk, const struct nvme_ctrl *ctrl)
{
	struct request_queue *q;

	rcu_read_lock();
	q = disk_live(disk) ? mp_layout_admin_queue(ctrl) : NULL;
	if (q && !blk_get_queue(q))
		q = NULL;
	rcu_read_unlock();
	return q;
}

static struct admin *mp_admin_alloc(struct gendisk *disk, struct nvme_ctrl *ctrl)
{
	struct admin *admin = kzalloc(sizeof(*admin), GFP_KERNEL);

	lockdep_assert_held(&all_lock);
	if (!admin)
		return ERR_PTR(-ENOMEM);
	admin->q = mp_admin_get_queue(disk, ctrl);
	if (!admin->q) {
		kfree(admin);
		return ERR_PTR(-ENODEV);
	}
	admin->ctrl = ctrl;
	admin->device = get_device(disk_to_dev(disk)->parent);
	kref_init(&admin->ref);
	INIT_WORK(&admin->free, mp_admin_free_work);
	INIT_DELAYED_WORK(&admin->heartbeat_work, mp_admin_heartbeat_timeout_work);
	spin_lock_init(&admin->lock);
	INIT_LIST_HEAD(&admin->waiters);
	INIT_LIST_HEAD(&admin->users);
	list_add(&admin->entry, &all);
	atomic_inc(&nr_admins);
	return admin;
}

struct admin *mp_admin_get(struct block_device *bdev, const char **reason)
{
	struct nvme_ctrl *ctrl = mp_admin_get_ctrl(bdev, reason);
	struct admin *admin;

	if (IS_ERR(ctrl))
		return ERR_CAST(ctrl);
	*reason = "out of memory, or its controller is being removed";
	mutex_lock(&all_lock);
	admin = mp_admin_find(ctrl) ?: mp_admin_alloc(bdev->bd_disk, ctrl);
	mutex_unlock(&all_lock);
	return admin;
}

void mp_admin_put(struct admin *admin)
{
	kref_put(&admin->ref, mp_admin_release);
}

/* ---- Connection loss ---- */

void mp_admin_add_user(struct admin *admin, struct admin_user *user)
{
	init_waitqueue_head(&user->wait);
	spin_lock_irq(&admin->lock);
	list_add_tail(&user->entry, &admin->users);
	spin_unlock_irq(&admin->lock);
}

void mp_admin_remove_user(struct admin *admin, struct admin_user *user)
{
	spin_lock_irq(&admin->lock);
	list_del(&user->entry);
	spin_unlock_irq(&admin->lock);
}

/* The NVMe host generates these statuses itself when the transport fails a command. */
static bool mp_admin_is_transport_error(u16 status)
{
	u16 code = status & SNA_CODE_MASK;

	return code == NVME_SC_HOST_PATH_ERROR || code == NVME_SC_HOST_ABORTED_CMD;
}

static void mp_admin_notify_lost(struct admin *admin)
{
	struct admin_user *user;

	lockdep_assert_held(&admin->lock);
	list_for_each_entry(user, &admin->users, entry)
		user->lost(user);
}

/*
 * If a connection breaks while the NVMe host is establishing it, the host can miss the error
 * and consider the controller live. A reset repairs this. The NVMe host refuses the reset while
 * the controller is connecting or being deleted.
 */
static void mp_reset_stuck_ctrl(struct admin *admin)
{
	if (!nvme_reset_ctrl(admin->ctrl))
		dev_warn(admin->device, "controller is live but all commands fail, resetting it\n");
}

/* Call for each completed command. Returns whether the controller needs a reset. */
static bool mp_admin_record_status(struct admin *admin, u16 status)
{
	lockdep_assert_held(&admin->lock);
	admin->losses = mp_admin_is_transport_error(status) ? admin->losses + 1 : 0;
	if (admin->losses)
		mp_admin_notify_lost(admin);
	return admin->losses >= ADMIN_MAX_LOSSES;
}

/* ---- Serialization of commands ---- */

/* Passes the queue to the oldest waiter, if any. No mp_admin_execute() command is in flight. */
static void mp_admin_wake_next(struct admin *admin)
{
	struct waiter *next = list_first_entry_or_null(&admin->waiters, struct waiter, entry);

	lockdep_assert_held(&admin->lock);
	admin->waiter = next;
	admin->busy = next;
	if (!next)
		return;
	list_del(&next->entry);
	WRITE_ONCE(next->has_turn, true);
	wake_up(&next->user->wait);
}

static void mp_admin_enqueue(struct admin *admin, struct waiter *waiter)
{
	spin_lock_irq(&admin->lock);
	list_add_tail(&waiter->entry, &admin->waiters);
	if (!admin->busy)
		mp_admin_wake_next(admin);
	spin_unlock_irq(&admin->lock);
}

/* Removes a waiter that has sent nothing. It may have got its turn just as it gave up. */
static void mp_admin_dequeue(struct admin *admin, struct waiter *waiter)
{
	spin_lock_irq(&admin->lock);
	if (waiter->has_turn)
		mp_admin_wake_next(admin);
	else
		list_del(&waiter->entry);
	spin_unlock_irq(&admin->lock);
}

static bool mp_admin_is_cancelled(const struct admin_user *user)
{
	return READ_ONCE(*user->cancelled);
}

/* Returns the remaining jiffies, or a negative errno. */
static long mp_admin_wait_for_turn(const struct waiter *waiter, long left)
{
	struct admin_user *user = waiter->user;

	left = wait_event_timeout(user->wait,
				  READ_ONCE(waiter->has_turn) || mp_admin_is_cancelled(user), left);
	if (mp_admin_is_cancelled(user))
		return -ECANCELED;
	return left ?: -EBUSY;
}

/* ---- Submission and completion ---- */

/* If the command does not complete within @limit_ms, the NVMe host drops the connection. */
static int mp_admin_submit(struct admin *admin, struct nvme_command *cmd, blk_mq_req_flags_t flags,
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

static enum rq_end_io_ret COMPAT_RQ_END_IO(mp_admin_command_done)
{
	struct admin *admin = rq->end_io_data;
	u16 status = mp_layout_status(rq);
	u64 result = mp_layout_result(rq);
	struct waiter *waiter;
	unsigned long flags;
	bool broken;

	/*
	 * Free the tag before the next waiter allocates one. If this module held both reserved
	 * tags, the NVMe host would have none for its keep-alive.
	 */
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
	mp_admin_wake_next(admin);
	broken = mp_admin_record_status(admin, status);
	spin_unlock_irqrestore(&admin->lock, flags);
	if (broken)
		mp_reset_stuck_ctrl(admin);
	mp_admin_put(admin);
	return RQ_END_IO_NONE;
}

/*
 * A reserved tag is available even when the admin queue is full. Only fabrics controllers have
 * reserved tags on all supported kernels.
 */
static blk_mq_req_flags_t mp_admin_tag_flags(const struct admin *admin)
{
	return admin->q->tag_set->reserved_tags && !mp_break_tag() ? BLK_MQ_REQ_RESERVED : 0;
}

/*
 * Detaches @waiter from its command, so that the completion no longer writes to it. Returns
 * whether the command had completed already.
 */
static bool mp_admin_finish_wait(struct admin *admin, const struct waiter *waiter)
{
	bool done;

	spin_lock_irq(&admin->lock);
	done = waiter->done;
	if (!done)
		admin->waiter = NULL;
	spin_unlock_irq(&admin->lock);
	return done;
}

int mp_admin_execute(struct admin *admin, struct admin_user *user, struct nvme_command *cmd,
		     unsigned int timeout_ms, struct admin_answer *answer)
{
	struct waiter waiter = { .user = user, .answer = answer };
	unsigned int limit_ms = max(timeout_ms, command_timeout_ms);
	long left;
	int r;

	mp_admin_enqueue(admin, &waiter);
	left = mp_admin_wait_for_turn(&waiter, msecs_to_jiffies(timeout_ms));
	answer->sent_ns = ktime_get_ns();
	r = left < 0 ? left :
		       mp_admin_submit(admin, cmd, mp_admin_tag_flags(admin), limit_ms,
				       mp_admin_command_done);
	if (r) {
		mp_admin_dequeue(admin, &waiter);
		return r;
	}
	wait_event_timeout(user->wait, READ_ONCE(waiter.done) || mp_admin_is_cancelled(user), left);
	if (mp_admin_finish_wait(admin, &waiter))
		return 0;
	if (mp_admin_is_cancelled(user))
		return -ECANCELED;
	return jiffies_to_msecs(left) < timeout_ms / 2 ? -EBUSY : -ETIMEDOUT;
}

/* ---- Heartbeat ---- */

static void mp_heartbeat_arm_timeout(struct admin *admin, unsigned int within_ms)
{
	kref_get(&admin->ref);
	if (!queue_delayed_work(admin_heartbeat_wq, &admin->heartbeat_work,
				msecs_to_jiffies(within_ms)))
		mp_admin_put(admin);
}

static void mp_heartbeat_cancel_timeout(struct admin *admin)
{
	if (cancel_delayed_work(&admin->heartbeat_work))
		mp_admin_put(admin);
}

/* Returns whether a heartbeat is due. One heartbeat covers all paths of the controller. */
static bool mp_heartbeat_begin(struct admin *admin, unsigned int interval_ms)
{
	u64 now = ktime_get_ns();
	bool due;

	spin_lock_irq(&admin->lock);
	due = !admin->heartbeat_in_flight &&
	      now >= admin->heartbeat_sent_ns + interval_ms * (u64)NSEC_PER_MSEC;
	if (due) {
		admin->heartbeat_in_flight = true;
		admin->heartbeat_sent_ns = now;
	}
	spin_unlock_irq(&admin->lock);
	return due;
}

static void mp_heartbeat_abort(struct admin *admin)
{
	mp_heartbeat_cancel_timeout(admin);
	spin_lock_irq(&admin->lock);
	admin->heartbeat_in_flight = false;
	spin_unlock_irq(&admin->lock);
}

static enum rq_end_io_ret COMPAT_RQ_END_IO(mp_heartbeat_done)
{
	struct admin *admin = rq->end_io_data;
	unsigned long flags;
	bool broken;

	mp_heartbeat_cancel_timeout(admin);
	spin_lock_irqsave(&admin->lock, flags);
	admin->heartbeat_in_flight = false;
	broken = mp_admin_record_status(admin, mp_layout_status(rq));
	spin_unlock_irqrestore(&admin->lock, flags);
	if (broken)
		mp_reset_stuck_ctrl(admin);
	mp_admin_put(admin);
	return RQ_END_IO_FREE;
}

/*
 * A heartbeat does not wait for mp_admin_execute(), whose command may belong to another head
 * and take a minute. It uses an ordinary tag, because there are only two reserved tags and the
 * NVMe host resets a controller if none is free for its own keep-alive.
 */
void mp_admin_heartbeat(struct admin *admin, unsigned int interval_ms, unsigned int timeout_ms)
{
	struct nvme_command cmd = { .common.opcode = nvme_admin_keep_alive };

	if (!mp_heartbeat_begin(admin, interval_ms))
		return;
	if (timeout_ms)
		mp_heartbeat_arm_timeout(admin, timeout_ms);
	if (mp_admin_submit(admin, &cmd, 0, timeout_ms ?: command_timeout_ms, mp_heartbeat_done))
		mp_heartbeat_abort(admin);
}

/* Must not take admin->lock: mp_admin_notify_lost() may hold it further up the stack. */
void mp_admin_wake_cancelled(struct admin_user *user)
{
	wake_up(&user->wait);
}

/* ---- Module init and exit ---- */

int mp_admin_init(void)
{
	admin_wq = alloc_workqueue("nvme_mpath_ext_admin", WQ_PERCPU, 0);
	if (!admin_wq)
		return -ENOMEM;
	admin_heartbeat_wq = alloc_workqueue("nvme_mpath_ext_heartbeat",
					     WQ_MEM_RECLAIM | WQ_PERCPU, 0);
	if (!admin_heartbeat_wq) {
		destroy_workqueue(admin_wq);
		return -ENOMEM;
	}
	return 0;
}

/*
 * The grace period covers tasks that are still returning from mp_admin_command_done() or
 * mp_heartbeat_done().
 */
void mp_admin_exit(void)
{
	wait_event(all_freed, !atomic_read(&nr_admins));
	destroy_workqueue(admin_heartbeat_wq);
	destroy_workqueue(admin_wq);
	synchronize_rcu_tasks();
}
