/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The target "dnvme-copy": copy a device that is in use to one that reads as
 * zeroes. See Documentation/reference/dm-dnvme.rst.
 *
 * Every write goes to both sides, so each sector of the destination holds either
 * zeroes or current data. One pass over the source therefore has to copy only
 * the data that is not zero.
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
