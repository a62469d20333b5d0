/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * User-space interface of the device-mapper targets "dnvme" and "dnvme-copy": the
 * table lines, the messages and their replies, and the status lines.
 *
 * The grammar is described in Documentation/reference/dm-dnvme.rst.
 */
#ifndef _UAPI_LINUX_DM_DNVME_H
#define _UAPI_LINUX_DM_DNVME_H

#define DNVME_TARGET_NAME		"dnvme"

/* Target version: major for incompatible changes, minor for features, patch for fixes. */
#define DNVME_VERSION_MAJOR		1
#define DNVME_VERSION_MINOR		13
#define DNVME_VERSION_PATCH		0

/*
 * Table line:
 *
 * <start> <len> dnvme <epoch> <chunk_sectors> <#legs> [<dev> <offset>]{#legs}
 *                     <#opts> [<opt> [<arg>...]]...
 *
 * <#opts> is the number of words that follow, including option arguments.
 */
#define DNVME_LEGS_MAX			64
#define DNVME_CHUNK_SECTORS_MIN		8
#define DNVME_CHUNK_SECTORS_MAX		(1 << 21)

#define DNVME_OPT_HOLD_ON_ERROR		"hold_on_error"
#define DNVME_OPT_HOLD_ON_ERROR_LATER	"hold_on_error_later"
#define DNVME_OPT_PASS_MEDIUM_ERRORS	"pass_medium_errors"
#define DNVME_OPT_WRITE_THROUGH		"write_through"
#define DNVME_OPT_READ_ONLY		"read_only"
#define DNVME_OPT_LEASE_MS		"lease_ms"	/* <ms> */
#define DNVME_OPT_PROBE			"probe"		/* <#n> <dev>... */
#define DNVME_OPT_CONFIRM_READS		"confirm_reads"
#define DNVME_OPT_WRITE_TTL_MS		"write_ttl_ms"	/* <ms> */
#define DNVME_OPT_DRAIN_MS		"drain_ms"	/* <ms> */
#define DNVME_OPT_MODE			"mode"		/* held|live|fenced */
#define DNVME_OPT_IDLE_TIME		"idle_time"
#define DNVME_OPT_BLOCK_SIZE		"block_size"	/* <bytes> */
#define DNVME_OPT_UNMAP_ZEROES		"unmap_zeroes"
#define DNVME_OPT_THIN_BLOCK		"thin_block"	/* <sectors> */
#define DNVME_OPT_PREALLOCATE		"preallocate"
#define DNVME_OPT_REPAIR		"repair"
#define DNVME_OPT_STABLE_WRITES		"stable_writes"
#define DNVME_OPT_LOST_MARKER		"lost_marker"	/* <32 hexadecimal digits> */

/* A marked sector has the marker in one of its first slots, which have the marker's size. */
#define DNVME_MARKER_BYTES		16
#define DNVME_MARKER_SLOTS		3

#define DNVME_MODE_HELD			"held"
#define DNVME_MODE_LIVE			"live"
#define DNVME_MODE_FENCED		"fenced"

#define DNVME_DRAIN_MS_DEFAULT		2000
#define DNVME_DRAIN_MS_MIN		0
#define DNVME_DRAIN_MS_MAX		600000
#define DNVME_WRITE_TTL_MS_MIN		1
#define DNVME_WRITE_TTL_MS_MAX		600000
#define DNVME_LEASE_MS_MIN		100
#define DNVME_LEASE_MS_MAX		600000
#define DNVME_PROBES_MAX		64
#define DNVME_BLOCK_SIZE_MIN		512
#define DNVME_BLOCK_SIZE_MAX		4096
#define DNVME_THIN_BLOCK_MIN		128
#define DNVME_THIN_BLOCK_MAX		(1 << 21)
#define DNVME_THIN_BLOCKS_MAX		(1 << 30)
#define DNVME_UNPAUSE_MS_MIN		1
#define DNVME_UNPAUSE_MS_MAX		600000

/*
 * Messages. fence and drain reply with one line. Future versions may append
 * fields to it.
 *
 * <epoch> drained|undrained <in-flight when it closed> <held> <microseconds> <idle ms>
 */
#define DNVME_MSG_FENCE			"fence"		/* <epoch> [<ms>] */
#define DNVME_MSG_OPEN			"open"		/* <epoch> */
#define DNVME_MSG_HOLD			"hold"
#define DNVME_MSG_RELEASE		"release"
#define DNVME_MSG_FAIL_HELD		"fail_held"
#define DNVME_MSG_FAIL_ALL		"fail_all"
#define DNVME_MSG_FAIL_NONE		"fail_none"
#define DNVME_MSG_DRAIN			"drain"		/* <ms> */
#define DNVME_MSG_PAUSE			"pause"		/* <pid> */
#define DNVME_MSG_UNPAUSE		"unpause"	/* [<ms>] */
#define DNVME_MSG_HOLD_ON_ERROR		"hold_on_error"
#define DNVME_MSG_LEG			"leg"		/* <i> <verb> */
#define DNVME_MSG_LEG_FAIL		"fail"
#define DNVME_MSG_PREALLOCATE		"preallocate"	/* <leg> <start sector> */
#define DNVME_MSG_PREALLOCATED		"preallocated"	/* <leg> <sectors> */

/*
 * With the option "repair", of both targets. "parked" replies with the positions of
 * up to DNVME_PARKED_MAX parked bios on the leg or the source:
 *
 * <#ranges> [<sector> <sectors>]{#ranges}
 */
#define DNVME_MSG_PARKED		"parked"
#define DNVME_MSG_RETRY			"retry"		/* [last] */
#define DNVME_RETRY_LAST		"last"
#define DNVME_PARKED_MAX		64

/*
 * I/O statistics since the table was loaded. The reply is one line:
 *
 * <#legs> [<reads> <sectors> <writes> <sectors> <discards> <sectors> <flushes>
 *          <held> <probes> <expiries>]{#legs}
 */
#define DNVME_MSG_STATS			"stats"

#define DNVME_RECEIPT_NONE		"-"
#define DNVME_RECEIPT_DRAINED		"drained"
#define DNVME_RECEIPT_UNDRAINED		"undrained"

/*
 * Status line (INFO). Future versions may append fields to it.
 *
 * <epoch> <state> <receipt> <in-flight> <held> <#legs>
 *         [<leg-state> <in-flight> <held> <errors>]{#legs} [fail_all] [paused]
 *         [preallocation <one letter for each leg>]
 */
#define DNVME_STATE_LIVE		'L'
#define DNVME_STATE_HELD		'H'
#define DNVME_STATE_FENCED		'F'
#define DNVME_STATE_EXPIRED		'E'
#define DNVME_STATE_DEAD		'D'

#define DNVME_STATUS_PAUSED		"paused"
#define DNVME_STATUS_PREALLOCATION	"preallocation"
#define DNVME_PREALLOCATION_IDLE	'-'
#define DNVME_PREALLOCATION_RUNNING	'R'
#define DNVME_PREALLOCATION_ENDED	'E'
#define DNVME_PREALLOCATION_COMPLETE	'C'

/*
 * The target "dnvme-copy" copies a device that is in use to another one. Table
 * line:
 *
 * <start> <len> dnvme-copy <source> <destination> <KiB per second, 0 for no limit>
 *	[tracked|repair]
 *
 * Status line (INFO):
 *
 * <state> <copied sectors> <total sectors> <errno of the first failure, or 0>
 *	<side of that failure>
 */
#define DNVME_COPY_TARGET		"dnvme-copy"

/* The target can be detached, and starts in that state. */
#define DNVME_COPY_OPT_TRACKED		"tracked"

/*
 * Starts or continues the pass. Fails with EIO if the target has failed. Without
 * an argument, the destination must read as zeroes.
 */
#define DNVME_COPY_MSG_START		"start"
#define DNVME_COPY_START_OVERWRITE	"overwrite"	/* write everything */
#define DNVME_COPY_START_ALLOCATED	"allocated"	/* members: what either has allocated */
#define DNVME_COPY_START_COMPARE	"compare"	/* write what differs */
#define DNVME_COPY_START_CHANGES	"changes"	/* tracked: only the dirty regions */
/* Tracked: stop using the destination, and mark the regions that are written. */
#define DNVME_COPY_MSG_DETACH		"detach"

#define DNVME_COPY_IDLE			'-'	/* the pass has not been started */
#define DNVME_COPY_RUNNING		'R'	/* the pass has not reached the end */
#define DNVME_COPY_SYNCED		'S'	/* both sides hold the same data */
#define DNVME_COPY_FAILED		'F'	/* the sides may differ, and writes fail */
#define DNVME_COPY_DETACHED		'D'	/* writes go to the source only */

#define DNVME_COPY_SIDE_NONE		"-"
#define DNVME_COPY_SIDE_SOURCE		"source"
#define DNVME_COPY_SIDE_DEST		"destination"

/*
 * The target "dnvme-balloon" makes a thin device hold exactly <size> sectors of
 * zeroes. It already holds the first <kept>, and nothing from <end> on. Table line:
 *
 * <start> <len> dnvme-balloon <thin device> <block sectors> <kept> <size> <end>
 *
 * Status line (INFO):
 *
 * <state> <sectors that are known to be mapped>
 */
#define DNVME_BALLOON_TARGET		"dnvme-balloon"

#define DNVME_BALLOON_DEFLATING		'D'	/* it may have blocks beyond its size */
#define DNVME_BALLOON_COMMITTING	'C'	/* it has discarded them, and waits for the pool */
#define DNVME_BALLOON_FILLING		'F'	/* it may lack blocks below its size */
#define DNVME_BALLOON_FULL		'S'	/* it has its size, and the pool has committed */

/*
 * The target "dnvme-bypass" maps like "linear", but sends the writes of a balloon
 * to the same sectors of another device. Table line:
 *
 * <start> <len> dnvme-bypass <device> <offset> <device for balloons>
 */
#define DNVME_BYPASS_TARGET		"dnvme-bypass"

#endif /* _UAPI_LINUX_DM_DNVME_H */
