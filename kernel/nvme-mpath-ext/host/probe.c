// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bio.h>
#include <linux/blkdev.h>
#include <linux/jiffies.h>

#include "path.h"
#include "probe.h"

/* Timeout for the probe callback of an activation method. */
#define MP_PROBE_TIMEOUT_MS 5000

/* Only a path error counts as a failure. Any other error shows that the path works. */
static int mp_probe_read_block(struct mp_path *path)
{
	struct block_device *bdev = path->dev.bdev;
	struct bio_vec vec;
	struct bio bio;
	int r;

	bio_init(&bio, bdev, &vec, 1, REQ_OP_READ | REQ_FAILFAST_MASK);
	__bio_add_page(&bio, path->page,
		       min_t(unsigned int, bdev_logical_block_size(bdev), PAGE_SIZE), 0);
	submit_bio_wait(&bio);
	r = blk_path_error(bio.bi_status) ? blk_status_to_errno(bio.bi_status) : 0;
	bio_uninit(&bio);
	return r;
}

static bool mp_path_is_idle(const struct mp_path *path)
{
	enum mp_state state = READ_ONCE(path->state);

	return state == MP_READY || state == MP_FAILED;
}

/* A path that fails during its activation is idle, but probing it would delay the failover. */
static bool mp_probe_is_allowed(const struct mp_path *path)
{
	return mp_path_is_idle(path) && !path->activating;
}

static int mp_probe_by_method(struct mp_path *path)
{
	const struct activation_method *method = path->head->settings.activation;
	int r = -ECANCELED;

	mutex_lock(&path->method_mutex);
	if (mp_path_may_call(path, mp_probe_is_allowed))
		r = method->probe(&path->activation, MP_PROBE_TIMEOUT_MS);
	mutex_unlock(&path->method_mutex);
	return r;
}

/*
 * Ignores the result if the path has been activated since, because its I/O is the better test.
 * Also ignores a probe that was cancelled or that only waited behind the commands of other
 * heads.
 */
static void mp_probe_finish(struct mp_path *path, int error)
{
	spin_lock_irq(&path->head->lock);
	if (mp_path_is_idle(path) && error != -ECANCELED && error != -EBUSY)
		mp_path_apply(path, error ? MP_EV_ERROR : MP_EV_HEALTHY, MP_ERROR);
	spin_unlock_irq(&path->head->lock);
}

/* Detects an unresponsive target sooner than the timeouts of the NVMe host would. */
static void mp_probe_heartbeat(struct mp_path *path, bool suspect)
{
	const struct activation_method *method = path->head->settings.activation;
	unsigned int timeout_ms = READ_ONCE(path->head->settings.heartbeat_timeout_ms);

	if (method->heartbeat && (timeout_ms || suspect))
		method->heartbeat(&path->activation, suspect ? 0 : MP_PROBE_MS / 2, timeout_ms);
}

static bool mp_probe_take_suspect(struct mp_path *path)
{
	bool suspect;

	spin_lock_irq(&path->head->lock);
	suspect = path->suspect;
	path->suspect = false;
	spin_unlock_irq(&path->head->lock);
	return suspect;
}

/* If the admin queue stays busy, the target may be dead, so send a heartbeat. */
static void mp_probe_idle(struct mp_path *path)
{
	int r = path->head->settings.activation->probe ? mp_probe_by_method(path) :
							 mp_probe_read_block(path);

	if (r == -EBUSY)
		mp_probe_heartbeat(path, false);
	mp_probe_finish(path, r);
}

static void mp_probe_path(struct mp_path *path)
{
	if (mp_probe_take_suspect(path))
		mp_probe_heartbeat(path, true);
	else if (mp_path_is_idle(path))
		mp_probe_idle(path);
	else if (READ_ONCE(path->state) != MP_GONE)
		mp_probe_heartbeat(path, false);
}

static bool mp_probe_hold_path(struct mp_path *path)
{
	bool held;

	spin_lock_irq(&path->head->lock);
	held = mp_path_hold(path);
	spin_unlock_irq(&path->head->lock);
	return held;
}

/* mp_path_drain_work() waits for this work before it closes the device. */
void mp_probe_work(struct work_struct *work)
{
	struct mp_path *path = container_of(to_delayed_work(work), struct mp_path, probe_work);

	if (!mp_probe_hold_path(path))
		return;
	if (disk_live(path->dev.bdev->bd_disk)) {
		queue_work(mp_disk_wq, &path->head->update_work);
		mp_probe_path(path);
		queue_delayed_work(mp_wq, &path->probe_work, msecs_to_jiffies(MP_PROBE_MS));
	} else {
		pr_warn("%s: path %s: the device was removed\n", path->head->name, path->name);
		mp_path_remove(path, MP_DEVICE_GONE);
	}
	mp_path_release(path);
}
