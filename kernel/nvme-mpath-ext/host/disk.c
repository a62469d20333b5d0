// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/capability.h>
#include <linux/module.h>
#include <linux/pr.h>

#include "activate_reservation.h"
#include "break.h"
#include "disk.h"
#include "io.h"
#include "path.h"

/* Nothing goes through a disk that the head had before, and somebody still has open. */
static bool is_current(const struct gendisk *disk)
{
	const struct mp_head *head = disk->private_data;

	return READ_ONCE(head->disk) == disk;
}

static struct mp_path *acquire(struct gendisk *disk)
{
	return is_current(disk) ? mp_path_acquire_active(disk->private_data) : NULL;
}

/*
 * While no path is active the caller has to try again: waiting would be for as
 * long as the queue does. What is meant for the whole disk must not come through
 * a partition, as the path below would not know.
 */
static int disk_ioctl(struct block_device *bdev, blk_mode_t mode, unsigned int cmd,
		      unsigned long arg)
{
	struct mp_path *path;
	int r = -ENOTTY;

	if (bdev_is_partition(bdev) && !capable(CAP_SYS_RAWIO))
		return -ENOIOCTLCMD;
	path = acquire(bdev->bd_disk);
	if (!path)
		return -EAGAIN;
	bdev = path->dev.bdev;
	if (bdev->bd_disk->fops->ioctl)
		r = bdev->bd_disk->fops->ioctl(bdev, mode, cmd, arg);
	mp_path_release(path);
	return r;
}

static int disk_get_unique_id(struct gendisk *disk, u8 id[16], enum blk_unique_id type)
{
	struct mp_path *path;
	int r = -EINVAL;

	if (type != BLK_UID_EUI64)
		return r;
	path = acquire(disk);
	if (!path)
		return -EAGAIN;
	memcpy(id, path->identity.id, path->identity.len);
	r = path->identity.len;
	mp_path_release(path);
	return r;
}

static void free_disk(struct gendisk *disk)
{
	mp_head_put(disk->private_data);
}

/* ---- persistent reservations ---- */

/* The head's own reservation would not survive its user's, nor theirs a failover. */
static bool has_own(const struct block_device *bdev)
{
	const struct mp_head *head = bdev->bd_disk->private_data;

	return head->settings.activation->reserves;
}

static const struct pr_ops *pr_ops_of(const struct mp_path *path)
{
	return path->dev.bdev->bd_disk->fops->pr_ops;
}

/* The active path, if it has reservations at all, kept open; or an ERR_PTR. */
static struct mp_path *acquire_for_pr(struct block_device *bdev)
{
	struct mp_path *path;

	if (has_own(bdev))
		return ERR_PTR(-EOPNOTSUPP);
	path = acquire(bdev->bd_disk);
	if (!path)
		return ERR_PTR(-EAGAIN);
	if (pr_ops_of(path))
		return path;
	mp_path_release(path);
	return ERR_PTR(-EOPNOTSUPP);
}

/* The path in a slot, kept open; NULL: there is none, or it is about to be closed. */
static struct mp_path *acquire_in(struct mp_head *head, unsigned int slot)
{
	struct mp_path *path;

	spin_lock_irq(&head->lock);
	path = mp_path_in(head, slot);
	if (path && !mp_path_hold(path))
		path = NULL;
	spin_unlock_irq(&head->lock);
	return path;
}

/* One that is down is not given it later, when the user may have been preempted. */
static int give_key(struct mp_path *path, u64 key)
{
	bool down = READ_ONCE(path->state) == MP_FAILED;
	int r = down ? 0 : reservation_register(path->dev.bdev, 0, key, PR_FL_IGNORE_KEY);

	if (down || r)
		pr_notice("%s: path %s has missed a registration: repeat it, ignoring the old key, when the path is ready\n",
			  path->head->name, path->name);
	return r;
}

/*
 * SCSI knows each path as an initiator of its own, NVMe all paths of a host as one:
 * so the others take the key whichever they have. Returns the first error.
 */
static int spread_key(const struct mp_path *first, u64 key)
{
	struct mp_path *path;
	unsigned int i;
	int r = 0, given;

	for (i = 0; i < MP_MAX_PATHS; i++) {
		path = i == first->slot ? NULL : acquire_in(first->head, i);
		if (!path)
			continue;
		given = give_key(path, key);
		r = r ?: given;
		mp_path_release(path);
	}
	return r;
}

/* Whoever has preempted the key while it was spread meant all paths. */
static int confirm_key(const struct mp_path *first, u64 key)
{
	int r = key && !mp_break_key() ? reservation_register(first->dev.bdev, key, key, 0) : 0;

	if (reservation_is_conflict(r))
		spread_key(first, 0);
	return r;
}

/* The active path decides: what it refuses changes nothing. */
static int disk_pr_register(struct block_device *bdev, u64 old_key, u64 new_key, u32 flags)
{
	struct mp_path *path = acquire_for_pr(bdev);
	int r, spread;

	if (IS_ERR(path))
		return PTR_ERR(path);
	mutex_lock(&path->head->registering);
	r = reservation_register(path->dev.bdev, old_key, new_key, flags);
	if (!r) {
		spread = spread_key(path, new_key);
		r = confirm_key(path, new_key) ?: spread;
	}
	mutex_unlock(&path->head->registering);
	mp_path_release(path);
	return r;
}

static int disk_pr_reserve(struct block_device *bdev, u64 key, enum pr_type type, u32 flags)
{
	struct mp_path *path = acquire_for_pr(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (pr_ops_of(path)->pr_reserve)
		r = pr_ops_of(path)->pr_reserve(path->dev.bdev, key, type, flags);
	mp_path_release(path);
	return r;
}

static int disk_pr_release(struct block_device *bdev, u64 key, enum pr_type type)
{
	struct mp_path *path = acquire_for_pr(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (pr_ops_of(path)->pr_release)
		r = pr_ops_of(path)->pr_release(path->dev.bdev, key, type);
	mp_path_release(path);
	return r;
}

static int disk_pr_preempt(struct block_device *bdev, u64 old_key, u64 new_key,
			   enum pr_type type, bool abort)
{
	struct mp_path *path = acquire_for_pr(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (pr_ops_of(path)->pr_preempt)
		r = pr_ops_of(path)->pr_preempt(path->dev.bdev, old_key, new_key, type,
						abort);
	mp_path_release(path);
	return r;
}

static int disk_pr_clear(struct block_device *bdev, u64 key)
{
	struct mp_path *path = acquire_for_pr(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (pr_ops_of(path)->pr_clear)
		r = pr_ops_of(path)->pr_clear(path->dev.bdev, key);
	mp_path_release(path);
	return r;
}

static const struct pr_ops disk_pr_ops = {
	.pr_register = disk_pr_register,
	.pr_reserve = disk_pr_reserve,
	.pr_release = disk_pr_release,
	.pr_preempt = disk_pr_preempt,
	.pr_clear = disk_pr_clear,
};

const struct block_device_operations mp_disk_ops = {
	.owner = THIS_MODULE,
	.submit_bio = mp_io_submit,
	.ioctl = disk_ioctl,
	.compat_ioctl = blkdev_compat_ptr_ioctl,
	.get_unique_id = disk_get_unique_id,
	.free_disk = free_disk,
	.pr_ops = &disk_pr_ops,
};
