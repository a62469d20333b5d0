// SPDX-License-Identifier: GPL-2.0-only
/*
 * Feature probes. Each section compiles only if the kernel has one interface; see probes.mk.
 * Distributions backport interfaces, so the mainline versions here are for information only.
 */

#ifdef PROBE_BLKDEV_GET_HOLDER_OPS	/* 6.5 to 6.7 */
#include <linux/blkdev.h>

static void compat_probe(void)
{
	blkdev_put(blkdev_get_by_path("", BLK_OPEN_READ, NULL, NULL), NULL);
}
#endif

#ifdef PROBE_BDEV_HANDLE		/* 6.7 and 6.8 */
#include <linux/blkdev.h>

static void compat_probe(void)
{
	bdev_release(bdev_open_by_path("", BLK_OPEN_READ, NULL, NULL));
}
#endif

#ifdef PROBE_BDEV_FILE			/* 6.9 */
#include <linux/blkdev.h>

static void compat_probe(void)
{
	bdev_fput(bdev_file_open_by_path("", BLK_OPEN_READ, NULL, NULL));
}
#endif

#ifdef PROBE_HOLDER_FREEZE		/* 6.8 */
#include <linux/blkdev.h>

static const struct blk_holder_ops compat_probe = { .freeze = NULL };
#endif

#ifdef PROBE_ALLOC_DISK_LIMITS		/* 6.9 */
#include <linux/blkdev.h>

static void compat_probe(struct queue_limits *limits)
{
	blk_alloc_disk(limits, NUMA_NO_NODE);
}
#endif

#ifdef PROBE_COMMIT_UPDATE_FROZEN	/* 6.14 and 6.12.46 */
#include <linux/blkdev.h>

static const void *compat_probe = queue_limits_commit_update_frozen;
#endif

#ifdef PROBE_END_IO_BATCH		/* 7.0 */
#include <linux/blk-mq.h>

static void compat_probe(rq_end_io_fn *end_io)
{
	end_io(NULL, BLK_STS_OK, NULL);
}
#endif

#ifdef PROBE_PREPARE_IOCTL_FORWARD	/* 6.16 */
#include <linux/device-mapper.h>

static void compat_probe(dm_prepare_ioctl_fn prepare)
{
	prepare(NULL, NULL, 0, 0, NULL);
}
#endif

#ifdef PROBE_HEX_H			/* 6.4 */
#include <linux/hex.h>
#endif

#ifdef PROBE_WQ_PERCPU			/* 6.17 */
#include <linux/workqueue.h>

static bool compat_probe(void)
{
	return WQ_PERCPU && system_percpu_wq && system_dfl_wq;
}
#endif

#ifdef PROBE_FTRACE_ARGUMENTS		/* 6.2 */
#include <linux/ftrace.h>

#ifndef CONFIG_DYNAMIC_FTRACE_WITH_ARGS
#error "ftrace passes arguments only together with all registers"
#endif

static void compat_probe(struct ftrace_regs *regs)
{
	ftrace_regs_set_instruction_pointer(regs, ftrace_regs_get_argument(regs, 0));
}
#endif
