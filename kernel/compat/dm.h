/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The interface of a device-mapper target.
 */
#ifndef DNVME_COMPAT_DM_H
#define DNVME_COMPAT_DM_H

#include <linux/blkdev.h>
#include <linux/device-mapper.h>

#include <compat-features.h>

/* The declarator of a prepare_ioctl function that does not handle any ioctl itself. */
#if COMPAT_HAVE_PREPARE_IOCTL_FORWARD
#define COMPAT_PREPARE_IOCTL(name) \
	name(struct dm_target *ti, struct block_device **bdev, unsigned int cmd, \
	     unsigned long arg, bool *forward)
#else
#define COMPAT_PREPARE_IOCTL(name) name(struct dm_target *ti, struct block_device **bdev)
#endif

/* Kernels before 6.11 use only the target's num_flush_bios. */
static inline void compat_limits_no_write_cache(struct queue_limits *limits)
{
#ifdef BLK_FEAT_WRITE_CACHE
	limits->features &= ~(BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA);
#endif
}

#endif /* DNVME_COMPAT_DM_H */
