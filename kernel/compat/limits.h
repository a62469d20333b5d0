/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Queue limits of a device-mapper target.
 */
#ifndef DNVME_COMPAT_LIMITS_H
#define DNVME_COMPAT_LIMITS_H

#include <linux/blkdev.h>

/* Kernels before 6.11 use only the target's num_flush_bios. */
static inline void compat_limits_no_write_cache(struct queue_limits *limits)
{
#ifdef BLK_FEAT_WRITE_CACHE
	limits->features &= ~(BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA);
#endif
}

#endif
