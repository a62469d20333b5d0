/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Announces the transfer limit that nvmet-tcp has, but leaves out of Identify Controller.
 *
 * Without MDTS (NVMe Base Specification, Identify Controller data structure) a Linux host sends
 * reads and writes that nvmet-tcp rejects. It also takes its Write Zeroes limit from MDTS, and
 * otherwise truncates the block count to 16 bits without an error.
 */
#ifndef NVMET_MPATH_EXT_IDENTIFY_H
#define NVMET_MPATH_EXT_IDENTIFY_H

#include <linux/types.h>

struct nvmet_req;

/*
 * Lowers MDTS to 1 MiB if @data, @len bytes that nvmet is about to send, is the Identify Controller
 * reply of one of dnvme's subsystems. Any context.
 */
void nvmet_mp_identify_filter_reply(const struct nvmet_req *req, void *data, size_t len);

#endif /* NVMET_MPATH_EXT_IDENTIFY_H */
