// SPDX-License-Identifier: GPL-2.0-only
/*
 * The device-mapper target "dnvme": a stripe over legs, with a gate that can
 * hold and fence their I/O. See Documentation/reference/dm-dnvme.rst.
 */

#include <linux/blkdev.h>
#include <linux/dnvme-features.h>
#include <linux/module.h>
#include <linux/slab.h>

#include "../compat/dm.h"
#include "../compat/workqueue.h"
#include "admission.h"
#include "balloon.h"
#include "break.h"
#include "copy.h"
#include "gate.h"
#include "hold.h"
#include "io.h"
#include "lease.h"
#include "member/target.h"
#include "pause.h"
#include "prealloc.h"
#include "stable.h"
#include "thin.h"
#include "unmap.h"

/* ---- Constructor --------------------------------------------------------- */

/* A leg must be large enough, and the mapping must align with its logical blocks. */
static int dnvme_check_leg(struct dnvme *d, const struct dnvme_leg *leg)
{
	unsigned int block = bdev_logical_block_size(leg->dev->bdev) >> SECTOR_SHIFT;
	sector_t size = bdev_nr_sectors(leg->dev->bdev);

	if (leg->offset > size || size - leg->offset < d->geo.leg_len) {
		d->ti->error = "Leg device is too small";
		return -EINVAL;
	}
	if (d->spec.opts.block_size && block > d->spec.opts.block_size >> SECTOR_SHIFT) {
		d->ti->error = "Logical block size of the leg exceeds block_size";
		return -EINVAL;
	}
	if (leg->offset & (block - 1)) {
		d->ti->error = "Leg offset is not a multiple of the leg's logical block size";
		return -EINVAL;
	}
	if (d->geo.chunk_sectors & (block - 1)) {
		d->ti->error = "Chunk size is not a multiple of the leg's logical block size";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_get_leg_device(struct dnvme *d, struct dnvme_leg *leg, struct dnvme_leg_spec *spec)
{
	int r;

	leg->offset = spec->offset;
	r = dm_get_device(d->ti, spec->dev, dm_table_get_mode(d->ti->table), &leg->dev);
	if (r) {
		d->ti->error = "Leg device cannot be opened";
		leg->dev = NULL;
		return r;
	}
	spec->dev = leg->dev->name;
	return dnvme_check_leg(d, leg);
}

static int dnvme_init_legs(struct dnvme *d)
{
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		leg->dnvme = d;
		bio_list_init(&leg->held_bios);
		bio_list_init(&leg->unconfirmed);
		bio_list_init(&leg->parked);
		dnvme_unmap_init_leg(leg);
		dnvme_prealloc_init_leg(leg);
		leg->cpu = alloc_percpu(struct dnvme_leg_cpu);
		if (!leg->cpu || dnvme_thin_init_leg(leg)) {
			d->ti->error = "Out of memory";
			return -ENOMEM;
		}
	}
	return 0;
}

static int dnvme_get_leg_devices(struct dnvme *d)
{
	unsigned int i;
	int r;

	for (i = 0; i < d->geo.nr_legs; i++) {
		r = dnvme_get_leg_device(d, &d->leg[i], &d->spec.leg[i]);
		if (r) {
			DMERR("leg %u, %s: %s", i, d->spec.leg[i].dev, d->ti->error);
			return r;
		}
	}
	return 0;
}

/* Also frees a partly constructed target. */
static void dnvme_free(struct dnvme *d)
{
	struct dnvme_leg *leg;

	dnvme_lease_exit(d);
	dnvme_stable_exit(d);
	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		if (leg->dev)
			dm_put_device(d->ti, leg->dev);
		free_percpu(leg->cpu);
		dnvme_thin_exit_leg(leg);
	}
	kfree(d);
}

/*
 * With zero legs, one clone of each flush or discard must still arrive so that
 * it can be held, although no underlying device announces a write cache.
 *
 * With write_through there is nothing to flush. Write-zeroes cannot carry FUA,
 * so it is disabled and the block layer writes the zeroes as data.
 */
static int dnvme_init_target(struct dnvme *d)
{
	unsigned int clones = d->nr_all_legs;
	struct dm_target *ti = d->ti;

	ti->private = d;
	ti->per_io_data_size = sizeof(struct dnvme_io);
	ti->num_flush_bios = d->write_flags ? 0 : clones;
	ti->flush_supported = !d->geo.nr_legs;
	ti->num_discard_bios = clones;
	ti->num_secure_erase_bios = clones;
	ti->num_write_zeroes_bios = d->write_flags ? 0 : clones;
	d->is_linear = d->geo.nr_legs == 1;
	d->slow_end = d->thin_shift || d->lease.confirms || d->copies ||
		      dnvme_option_given(&d->spec.opts, DNVME_OPTION_LOST_MARKER);
	d->shift = d->leg[0].offset - ti->begin;
	if (d->geo.nr_legs < 2)
		return 0;
	return dm_set_target_max_io_len(ti, d->geo.chunk_sectors);
}

static void dnvme_init_gate(struct dnvme *d)
{
	struct dnvme_leg *leg;

	INIT_WORK(&d->release_work, dnvme_release_work);
	INIT_DELAYED_WORK(&d->pause.work, dnvme_gate_pause_work);
	init_waitqueue_head(&d->drain_wait);
	dnvme_event_init(d);

	d->epoch = d->spec.epoch;
	d->state = d->spec.opts.mode;
	/* No bio has passed this table, so a gate that starts fenced is drained. */
	d->receipt = d->state == DNVME_FENCED ? DNVME_DRAINED : DNVME_NO_RECEIPT;
	if (!dnvme_state_admits(d->state))
		for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
			dnvme_leg_close(leg);
}

/* On success, the target owns what @spec has allocated. */
static struct dnvme *dnvme_alloc(struct dm_target *ti, struct dnvme_spec *spec)
{
	unsigned int nr_all_legs = max(spec->nr_legs, 1U);
	struct dnvme *d = kzalloc(struct_size(d, leg, nr_all_legs), GFP_KERNEL);

	if (!d) {
		ti->error = "Out of memory";
		return NULL;
	}
	spin_lock_init(&d->lock);
	d->ti = ti;
	d->nr_all_legs = nr_all_legs;
	d->spec = *spec;
	if (spec->opts.thin_block)
		d->thin_shift = ilog2(spec->opts.thin_block);
	if (dnvme_option_given(&spec->opts, DNVME_OPTION_WRITE_THROUGH))
		d->write_flags = REQ_FUA;
	d->hold_on_error = dnvme_option_given(&spec->opts, DNVME_OPTION_HOLD_ON_ERROR);
	d->can_retry = d->hold_on_error ||
		     dnvme_option_given(&spec->opts, DNVME_OPTION_HOLD_ON_ERROR_LATER);
	d->records = d->can_retry || dnvme_option_given(&spec->opts, DNVME_OPTION_REPAIR) ||
		     dnvme_option_given(&spec->opts, DNVME_OPTION_LOST_MARKER);
	d->write_ttl = msecs_to_jiffies(spec->opts.write_ttl_ms);
	d->slow_flags = dnvme_slow_path_flags(d);
	dnvme_geometry_init(&d->geo, spec->nr_legs, spec->chunk_sectors, ti->len);
	return d;
}

static int dnvme_create(struct dm_target *ti, struct dnvme_spec *spec)
{
	struct dnvme *d = dnvme_alloc(ti, spec);
	int r;

	if (!d)
		return -ENOMEM;
	r = dnvme_init_legs(d);
	if (!r)
		r = dnvme_get_leg_devices(d);
	if (!r)
		r = dnvme_lease_init(d);
	if (!r)
		r = dnvme_stable_init(d);
	if (!r)
		r = dnvme_init_target(d);
	if (r) {
		dnvme_free(d);
		return r;
	}
	dnvme_init_gate(d);
	return 0;
}

/*
 * <epoch> <chunk_sectors> <#legs> [<dev> <offset>]{#legs}
 *         <#opts> [<opt> [<arg>...]]...
 */
static int dnvme_ctr(struct dm_target *ti, unsigned int argc, char **argv)
{
	struct dnvme_spec *spec = kzalloc(sizeof(*spec), GFP_KERNEL);
	int r;

	if (!spec) {
		ti->error = "Out of memory";
		return -ENOMEM;
	}
	r = dnvme_table_parse(spec, ti->len, argc, argv, &ti->error);
	if (!r)
		r = dnvme_create(ti, spec);
	kfree(spec);
	return r;
}

/*
 * Teardown order. dm core has already:
 *
 * 1. called presuspend, so no bio is held or will be held;
 * 2. stopped mapping bios and waited for those in flight;
 * 3. called postsuspend, so no probe or preallocation is in flight or will start.
 *
 * The destructor then:
 *
 * 4. waits for the work items, which have handled their last bio;
 * 5. cancels the event work, the only remaining user of the target;
 * 6. closes the devices and frees the target.
 */
static void dnvme_dtr(struct dm_target *ti)
{
	struct dnvme *d = ti->private;
	struct dnvme_leg *leg;

	WARN_ON_ONCE(dnvme_held(d));
	dnvme_pause_exit(d);
	cancel_work_sync(&d->release_work);
	for (leg = d->leg; leg < dnvme_legs_end(d); leg++)
		dnvme_unmap_exit_leg(leg);
	dnvme_event_exit(d);
	dnvme_free(d);
}

/* ---- Suspend, ioctl, limits ---------------------------------------------- */

static void dnvme_presuspend(struct dm_target *ti)
{
	dnvme_gate_suspend(ti->private, dm_noflush_suspending(ti));
}

static void dnvme_presuspend_undo(struct dm_target *ti)
{
	dnvme_hold_resume(ti->private);
}

static void dnvme_postsuspend(struct dm_target *ti)
{
	struct dnvme *d = ti->private;
	struct dnvme_leg *leg;

	for (leg = d->leg; leg < dnvme_legs_end(d); leg++) {
		dnvme_prealloc_stop(leg);
		dnvme_thin_forget(leg);
	}
	dnvme_lease_stop(d);
}

static void dnvme_resume(struct dm_target *ti)
{
	struct dnvme *d = ti->private;

	dnvme_hold_resume(d);
	dnvme_lease_start(d);
	/* User space must restart the preallocation. */
	if (dnvme_option_given(&d->spec.opts, DNVME_OPTION_PREALLOCATE))
		dnvme_event_raise(d);
}

/*
 * Passthrough ioctls are not bios, so the gate can neither hold nor drain them.
 * Only a live gate permits them, and not with read_only, because they can write.
 */
static int COMPAT_PREPARE_IOCTL(dnvme_prepare_ioctl)
{
	struct dnvme *d = ti->private;

	if (d->geo.nr_legs != 1 || dnvme_option_given(&d->spec.opts, DNVME_OPTION_READ_ONLY))
		return -EINVAL;
	if (READ_ONCE(d->leg[0].closed) || !dnvme_lease_valid(&d->leg[0]))
		return -EAGAIN;
	*bdev = d->leg[0].dev->bdev;
	return !d->is_linear || d->leg[0].offset || ti->len != bdev_nr_sectors(*bdev);
}

static int dnvme_iterate_devices(struct dm_target *ti, iterate_devices_callout_fn fn, void *data)
{
	struct dnvme *d = ti->private;
	unsigned int i;
	int r = 0;

	for (i = 0; i < d->geo.nr_legs && !r; i++)
		r = fn(ti, d->leg[i].dev, d->leg[i].offset, d->geo.leg_len, data);
	return r;
}

/* If only the logical size were raised, the block layer would report misalignment. */
static void dnvme_raise_block_size(struct queue_limits *limits, unsigned int bytes)
{
	limits->logical_block_size = max(limits->logical_block_size, bytes);
	limits->physical_block_size = max(limits->physical_block_size, bytes);
	limits->io_min = max(limits->io_min, bytes);
}

static void dnvme_io_hints(struct dm_target *ti, struct queue_limits *limits)
{
	struct dnvme *d = ti->private;

	dnvme_raise_block_size(limits, d->spec.opts.block_size);
	if (d->write_flags)
		compat_limits_no_write_cache(limits);
	if (d->geo.nr_legs < 2)
		return;
	limits->chunk_sectors = d->geo.chunk_sectors;
	limits->io_min = d->geo.chunk_sectors << SECTOR_SHIFT;
	if (check_mul_overflow(limits->io_min, d->geo.nr_legs, &limits->io_opt))
		limits->io_opt = 0;
}

/* ---- Module -------------------------------------------------------------- */

struct target_type dnvme_target = {
	.name = DNVME_TARGET_NAME,
	.version = { DNVME_VERSION_MAJOR, DNVME_VERSION_MINOR, DNVME_VERSION_PATCH },
	/*
	 * No DM_TARGET_PASSES_CRYPTO: a standby without legs would claim every
	 * crypto mode, and device-mapper would then refuse the table with legs.
	 */
	.features = DM_TARGET_PASSES_INTEGRITY | DM_TARGET_NOWAIT,
	.module = THIS_MODULE,
	.ctr = dnvme_ctr,
	.dtr = dnvme_dtr,
	.map = dnvme_map,
	.end_io = dnvme_end_io,
	.presuspend = dnvme_presuspend,
	.presuspend_undo = dnvme_presuspend_undo,
	.postsuspend = dnvme_postsuspend,
	.resume = dnvme_resume,
	.status = dnvme_status,
	.message = dnvme_message,
	.prepare_ioctl = dnvme_prepare_ioctl,
	.iterate_devices = dnvme_iterate_devices,
	.io_hints = dnvme_io_hints,
};

static int __init dnvme_init(void)
{
	int r;

#ifdef DNVME_BREAK
	DMWARN("test build, do not use for real data; disabled protection: " DNVME_BREAK);
#endif
	dnvme_wq = alloc_workqueue("dm-dnvme", WQ_MEM_RECLAIM | WQ_PERCPU, 0);
	if (!dnvme_wq)
		return -ENOMEM;
	/* Separate, because its work may wait for a bio that only dnvme_wq can release. */
	r = -ENOMEM;
	dnvme_thin_wq = alloc_workqueue("dm-dnvme-thin", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	if (!dnvme_thin_wq)
		goto destroy_wq;
	r = dnvme_prealloc_init();
	if (r)
		goto destroy_thin_wq;
	r = dm_register_target(&dnvme_target);
	if (r)
		goto exit_prealloc;
	r = dm_register_target(&dnvme_copy_target);
	if (r)
		goto unregister;
	r = dnvme_member_init();
	if (r)
		goto unregister_copy;
	r = dnvme_balloon_init();
	if (r)
		goto exit_member;
	return 0;

exit_member:
	dnvme_member_exit();
unregister_copy:
	dm_unregister_target(&dnvme_copy_target);
unregister:
	dm_unregister_target(&dnvme_target);
exit_prealloc:
	dnvme_prealloc_exit();
destroy_thin_wq:
	destroy_workqueue(dnvme_thin_wq);
destroy_wq:
	destroy_workqueue(dnvme_wq);
	return r;
}

static void __exit dnvme_exit(void)
{
	dnvme_balloon_exit();
	dnvme_member_exit();
	dm_unregister_target(&dnvme_copy_target);
	dm_unregister_target(&dnvme_target);
	dnvme_prealloc_exit();
	destroy_workqueue(dnvme_thin_wq);
	destroy_workqueue(dnvme_wq);
}

module_init(dnvme_init);
module_exit(dnvme_exit);

static unsigned int feature_level = DNVME_FEATURE_LEVEL;
module_param(feature_level, uint, 0444);
MODULE_PARM_DESC(feature_level, "highest supported feature level of a cluster (do not set)");

#ifdef DNVME_BREAK
MODULE_INFO(dnvme_break, DNVME_BREAK);
#endif
MODULE_ALIAS("dm-" DNVME_COPY_TARGET);
MODULE_DESCRIPTION("device-mapper targets for striping, I/O fencing, checksums and online copies");
MODULE_AUTHOR("the dnvme project");
MODULE_VERSION("1.13.0");
MODULE_LICENSE("GPL");
