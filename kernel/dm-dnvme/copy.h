/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The target "dnvme-copy": copy a device that is in use to another one. See
 * Documentation/reference/dm-dnvme.rst.
 *
 * Every write goes to both sides, so one pass over the source completes the copy.
 * If the destination reads as zeroes at first, the pass can skip the zeroes.
 *
 * A tracked target can be detached from its destination. It then marks the
 * regions that are written, and the pass returns to those when it continues.
 *
 * Writes and the batches of the pass lock their sectors, in order of arrival.
 * A batch thus cannot replace newer data, overlapping writes reach both sides in
 * the same order, and neither can starve the other.
 */
#ifndef DNVME_COPY_H
#define DNVME_COPY_H

#include <linux/device-mapper.h>

extern struct target_type dnvme_copy_target;

#endif /* DNVME_COPY_H */
