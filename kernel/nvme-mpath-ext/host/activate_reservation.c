// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/device.h>
#include <linux/errno.h>
#include <linux/ktime.h>
#include <linux/list.h>
#include <linux/nvme.h>
#include <linux/pr.h>
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/string.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "activate_reservation.h"
#include "activation.h"

#define TYPE PR_WRITE_EXCLUSIVE

/* pr_ops return a SCSI status byte (with further bytes above it in Linux 6.1) or an NVMe status. */
#define SCSI_STATUS_MASK 0xff
#define SCSI_CHECK_CONDITION 0x02
#define SCSI_CONFLICT 0x18
#define NVME_CODE_MASK 0x7ff

/* Maximum number of pending unit attentions that a registration retries. */
#define MAX_ATTENTIONS 3

/* Per-path state. pr_ops have no timeout, so a work item calls them. */
struct pr_path {
	struct list_head entry;		/* in the list "all"; protected by lock */
	struct work_struct work;
	const struct activation_path *path;	/* constant */
	bool busy;			/* the work item is queued or running */
	int result;			/* result of the last run */
};

static DEFINE_SPINLOCK(lock);		/* protects the list, and busy and result of its entries */
static LIST_HEAD(all);
static DECLARE_WAIT_QUEUE_HEAD(wait);	/* woken when busy is cleared, or on cancel */
static struct workqueue_struct *reservation_wq;

bool mp_pr_is_conflict(int result)
{
	return result > 0 &&
	       ((result & SCSI_STATUS_MASK) == SCSI_CONFLICT ||
		(result & NVME_CODE_MASK) == NVME_SC_RESERVATION_CONFLICT);
}

static bool mp_pr_is_check_condition(int result)
{
	return result > 0 && (result & SCSI_STATUS_MASK) == SCSI_CHECK_CONDITION;
}

/*
 * After a path was preempted, its next command fails once with a unit attention. Linux 6.1 does
 * not retry that command in a lower layer.
 */
int mp_pr_register(struct block_device *bdev, u64 old_key, u64 new_key, u32 flags)
{
	const struct pr_ops *ops = bdev->bd_disk->fops->pr_ops;
	int attentions = MAX_ATTENTIONS;
	int r;

	if (!ops || !ops->pr_register)
		return -EOPNOTSUPP;
	do
		r = ops->pr_register(bdev, old_key, new_key, flags);
	while (mp_pr_is_check_condition(r) && attentions--);
	return r;
}

/* Runs the command sequence that activate_reservation.h describes. */
static int mp_pr_take_over(struct block_device *bdev, u64 key)
{
	const struct pr_ops *ops = bdev->bd_disk->fops->pr_ops;
	int r = mp_pr_register(bdev, 0, key, PR_FL_IGNORE_KEY);

	if (r)
		return r;
	r = ops->pr_reserve(bdev, key, TYPE, 0);
	if (r && !mp_pr_is_conflict(r))
		return r;
	r = ops->pr_preempt(bdev, key, key, TYPE, true);
	return r ?: ops->pr_reserve(bdev, key, TYPE, 0);
}

static void mp_pr_take_over_work(struct work_struct *work)
{
	struct pr_path *p = container_of(work, struct pr_path, work);
	int result = mp_pr_take_over(p->path->bdev, p->path->pr_key);

	spin_lock(&lock);
	p->result = result;
	p->busy = false;
	spin_unlock(&lock);
	wake_up_all(&wait);
}

static bool mp_pr_is_idle(const struct pr_path *p)
{
	bool idle;

	spin_lock(&lock);
	idle = !p->busy;
	spin_unlock(&lock);
	return idle;
}

/*
 * Allows one takeover per head at a time. Otherwise an abandoned takeover that is still in
 * flight on another path could take the reservation away from this path.
 */
static bool mp_pr_try_claim(struct pr_path *p)
{
	struct pr_path *other;
	bool busy = false;

	spin_lock(&lock);
	list_for_each_entry(other, &all, entry)
		busy |= other->busy && !strcmp(other->path->head, p->path->head);
	if (!busy)
		p->busy = true;
	spin_unlock(&lock);
	return !busy;
}

/* ---- Attach and detach ---- */

/* Returns NULL if the path supports this method, or else the reason for the log. */
static const char *mp_pr_check_support(const struct activation_path *path)
{
	const struct gendisk *disk = path->bdev->bd_disk;
	const struct device *parent = disk_to_dev(disk)->parent;
	const struct pr_ops *ops = disk->fops->pr_ops;

	if (!path->pr_key)
		return "the head has no pr_key: set a key that no other host uses";
	if (parent && parent->class && !strncmp(parent->class->name, "nvme", 4))
		return "NVMe reservations cannot fence a single path: use activation nvme";
	if (!ops || !ops->pr_register || !ops->pr_reserve || !ops->pr_preempt)
		return "the device has no persistent reservations: use another activation method";
	return NULL;
}

static int mp_pr_attach(struct activation_path *path)
{
	const char *reason = mp_pr_check_support(path);
	struct pr_path *p;

	if (reason) {
		pr_err("%s: path %s: %pg cannot be activated by a reservation: %s\n", path->head,
		       path->path, path->bdev, reason);
		return -EOPNOTSUPP;
	}
	p = kzalloc(sizeof(*p), GFP_KERNEL);
	if (!p)
		return -ENOMEM;
	INIT_WORK(&p->work, mp_pr_take_over_work);
	p->path = path;
	path->private = p;
	spin_lock(&lock);
	list_add(&p->entry, &all);
	spin_unlock(&lock);
	return 0;
}

/* Waits for an abandoned takeover, which still uses the device. */
static void mp_pr_detach(struct activation_path *path)
{
	struct pr_path *p = path->private;

	flush_work(&p->work);
	spin_lock(&lock);
	list_del(&p->entry);
	spin_unlock(&lock);
	kfree(p);
	path->private = NULL;
}

/* ---- Activation ---- */

static enum activation_verdict mp_pr_result_to_verdict(const struct activation_path *path,
						       int result)
{
	if (!result)
		return ACTIVATION_ACKNOWLEDGED;
	if (mp_pr_is_conflict(result))
		pr_notice_ratelimited("%s: path %s: the device is reserved with a key other than %#llx\n",
				      path->head, path->path, path->pr_key);
	if (mp_pr_is_conflict(result) || result == -EOPNOTSUPP || result == -EINVAL)
		return ACTIVATION_REFUSED;
	return ACTIVATION_NO_ANSWER;
}

static enum activation_verdict mp_pr_activate(struct activation_path *path,
					      const struct activation_request *request,
					      struct activation_answer *answer)
{
	struct pr_path *p = path->private;
	bool claimed = false;
	long left;

	left = wait_event_timeout(wait,
				  mp_activation_is_cancelled(path) ||
				  (claimed = mp_pr_try_claim(p)),
				  msecs_to_jiffies(request->timeout_ms));
	answer->error = claimed ? 0 : -EBUSY;
	if (!claimed)
		return ACTIVATION_NOT_NOW;
	answer->sent_ns = ktime_get_ns();
	queue_work(reservation_wq, &p->work);
	wait_event_timeout(wait, mp_pr_is_idle(p) || mp_activation_is_cancelled(path), left);
	answer->error = mp_pr_is_idle(p) ? p->result : -ETIMEDOUT;
	return answer->error == -ETIMEDOUT ? ACTIVATION_NO_ANSWER :
					     mp_pr_result_to_verdict(path, answer->error);
}

static void mp_pr_cancel(struct activation_path *path)
{
	wake_up_all(&wait);
}

const struct activation_method activation_reservation = {
	.name = "reservation",
	.reserves = true,
	.attach = mp_pr_attach,
	.detach = mp_pr_detach,
	.activate = mp_pr_activate,
	.cancel = mp_pr_cancel,
};

int mp_pr_init(void)
{
	reservation_wq = alloc_workqueue("nvme_mpath_ext_reservation", WQ_MEM_RECLAIM | WQ_UNBOUND,
					 0);
	return reservation_wq ? 0 : -ENOMEM;
}

void mp_pr_exit(void)
{
	destroy_workqueue(reservation_wq);
}
