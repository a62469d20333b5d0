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

/* An old disk of the head may still be open. It must not reach the current paths. */
static bool mp_disk_is_current(const struct gendisk *disk)
{
	const struct mp_head *head = disk->private_data;

	return READ_ONCE(head->disk) == disk;
}

static struct mp_path *mp_disk_acquire_path(struct gendisk *disk)
{
	return mp_disk_is_current(disk) ? mp_path_acquire_active(disk->private_data) : NULL;
}

/*
 * Returns -EAGAIN while no path is active, because the wait could be as long as that of queued
 * I/O. An ioctl through a partition needs CAP_SYS_RAWIO, because the path's driver cannot see
 * that the caller opened only a partition.
 */
static int mp_disk_ioctl(struct block_device *bdev, blk_mode_t mode, unsigned int cmd,
			 unsigned long arg)
{
	struct mp_path *path;
	int r = -ENOTTY;

	if (bdev_is_partition(bdev) && !capable(CAP_SYS_RAWIO))
		return -ENOIOCTLCMD;
	path = mp_disk_acquire_path(bdev->bd_disk);
	if (!path)
		return -EAGAIN;
	bdev = path->dev.bdev;
	if (bdev->bd_disk->fops->ioctl)
		r = bdev->bd_disk->fops->ioctl(bdev, mode, cmd, arg);
	mp_path_release(path);
	return r;
}

static int mp_disk_get_unique_id(struct gendisk *disk, u8 id[16], enum blk_unique_id type)
{
	struct mp_path *path;
	int r = -EINVAL;

	if (type != BLK_UID_EUI64)
		return r;
	path = mp_disk_acquire_path(disk);
	if (!path)
		return -EAGAIN;
	memcpy(id, path->identity.id, path->identity.len);
	r = path->identity.len;
	mp_path_release(path);
	return r;
}

static void mp_disk_free(struct gendisk *disk)
{
	mp_head_put(disk->private_data);
}

/* ---- Persistent reservations ---- */

/*
 * A head that activates by reservation cannot pass reservations through. The user's would
 * replace the head's, and a failover would replace the user's.
 */
static bool mp_disk_uses_reservation(const struct block_device *bdev)
{
	const struct mp_head *head = bdev->bd_disk->private_data;

	return head->settings.activation->reserves;
}

static const struct pr_ops *mp_path_pr_ops(const struct mp_path *path)
{
	return path->dev.bdev->bd_disk->fops->pr_ops;
}

/* Returns the active path, held open, if it supports reservations. Otherwise an ERR_PTR. */
static struct mp_path *mp_disk_acquire_pr_path(struct block_device *bdev)
{
	struct mp_path *path;

	if (mp_disk_uses_reservation(bdev))
		return ERR_PTR(-EOPNOTSUPP);
	path = mp_disk_acquire_path(bdev->bd_disk);
	if (!path)
		return ERR_PTR(-EAGAIN);
	if (mp_path_pr_ops(path))
		return path;
	mp_path_release(path);
	return ERR_PTR(-EOPNOTSUPP);
}

/* Returns the path in @slot, held open, or NULL if the slot is empty or the path is closing. */
static struct mp_path *mp_disk_acquire_slot(struct mp_head *head, unsigned int slot)
{
	struct mp_path *path;

	spin_lock_irq(&head->lock);
	path = mp_path_at(head, slot);
	if (path && !mp_path_hold(path))
		path = NULL;
	spin_unlock_irq(&head->lock);
	return path;
}

/*
 * A failed path is skipped and does not get the key later, because the user may have been
 * preempted by then.
 */
static int mp_disk_register_key(struct mp_path *path, u64 key)
{
	bool down = READ_ONCE(path->state) == MP_FAILED;
	int r = down ? 0 : mp_pr_register(path->dev.bdev, 0, key, PR_FL_IGNORE_KEY);

	if (down || r)
		pr_notice("%s: path %s missed a key registration; when the path is ready, register again and ignore the existing key\n",
			  path->head->name, path->name);
	return r;
}

/*
 * Registers @key on all other paths. SCSI treats each path as a separate initiator, while NVMe
 * treats all paths of a host as one, so the old key is ignored. Returns the first error.
 */
static int mp_disk_propagate_key(const struct mp_path *first, u64 key)
{
	struct mp_path *path;
	unsigned int i;
	int r = 0, result;

	for (i = 0; i < MP_MAX_PATHS; i++) {
		path = i == first->slot ? NULL : mp_disk_acquire_slot(first->head, i);
		if (!path)
			continue;
		result = mp_disk_register_key(path, key);
		r = r ?: result;
		mp_path_release(path);
	}
	return r;
}

/* If the key was preempted during propagation, remove it from the other paths too. */
static int mp_disk_confirm_key(const struct mp_path *first, u64 key)
{
	int r = key && !mp_break_key() ? mp_pr_register(first->dev.bdev, key, key, 0) : 0;

	if (mp_pr_is_conflict(r))
		mp_disk_propagate_key(first, 0);
	return r;
}

/* The active path goes first. If it rejects the registration, no other path is changed. */
static int mp_disk_pr_register(struct block_device *bdev, u64 old_key, u64 new_key, u32 flags)
{
	struct mp_path *path = mp_disk_acquire_pr_path(bdev);
	int r, propagated;

	if (IS_ERR(path))
		return PTR_ERR(path);
	mutex_lock(&path->head->pr_mutex);
	r = mp_pr_register(path->dev.bdev, old_key, new_key, flags);
	if (!r) {
		propagated = mp_disk_propagate_key(path, new_key);
		r = mp_disk_confirm_key(path, new_key) ?: propagated;
	}
	mutex_unlock(&path->head->pr_mutex);
	mp_path_release(path);
	return r;
}

static int mp_disk_pr_reserve(struct block_device *bdev, u64 key, enum pr_type type, u32 flags)
{
	struct mp_path *path = mp_disk_acquire_pr_path(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (mp_path_pr_ops(path)->pr_reserve)
		r = mp_path_pr_ops(path)->pr_reserve(path->dev.bdev, key, type, flags);
	mp_path_release(path);
	return r;
}

static int mp_disk_pr_release(struct block_device *bdev, u64 key, enum pr_type type)
{
	struct mp_path *path = mp_disk_acquire_pr_path(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (mp_path_pr_ops(path)->pr_release)
		r = mp_path_pr_ops(path)->pr_release(path->dev.bdev, key, type);
	mp_path_release(path);
	return r;
}

static int mp_disk_pr_preempt(struct block_device *bdev, u64 old_key, u64 new_key,
			      enum pr_type type, bool abort)
{
	struct mp_path *path = mp_disk_acquire_pr_path(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (mp_path_pr_ops(path)->pr_preempt)
		r = mp_path_pr_ops(path)->pr_preempt(path->dev.bdev, old_key, new_key, type, abort);
	mp_path_release(path);
	return r;
}

static int mp_disk_pr_clear(struct block_device *bdev, u64 key)
{
	struct mp_path *path = mp_disk_acquire_pr_path(bdev);
	int r = -EOPNOTSUPP;

	if (IS_ERR(path))
		return PTR_ERR(path);
	if (mp_path_pr_ops(path)->pr_clear)
		r = mp_path_pr_ops(path)->pr_clear(path->dev.bdev, key);
	mp_path_release(path);
	return r;
}

static const struct pr_ops disk_pr_ops = {
	.pr_register = mp_disk_pr_register,
	.pr_reserve = mp_disk_pr_reserve,
	.pr_release = mp_disk_pr_release,
	.pr_preempt = mp_disk_pr_preempt,
	.pr_clear = mp_disk_pr_clear,
};

const struct block_device_operations mp_disk_ops = {
	.owner = THIS_MODULE,
	.submit_bio = mp_io_submit,
	.ioctl = mp_disk_ioctl,
	.compat_ioctl = blkdev_compat_ptr_ioctl,
	.get_unique_id = mp_disk_get_unique_id,
	.free_disk = mp_disk_free,
	.pr_ops = &disk_pr_ops,
};
