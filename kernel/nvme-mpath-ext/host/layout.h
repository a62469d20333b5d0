/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Access to private members of the NVMe host driver, at the offsets that the kernel's BTF gives.
 * Do not use the accessors before mp_layout_init() has succeeded.
 */
#ifndef NVME_MPATH_EXT_LAYOUT_H
#define NVME_MPATH_EXT_LAYOUT_H

#include <linux/blk-mq.h>
#include <linux/nvme.h>
#include <linux/types.h>

struct nvme_ctrl;

/* Exported by nvme-core.ko. mp_layout_init() checks these prototypes. */
void nvme_init_request(struct request *req, struct nvme_command *cmd);
int nvme_reset_ctrl(struct nvme_ctrl *ctrl);

/* Returns 0, or an error of mp_btf_resolve(). May sleep. */
int mp_layout_init(void);

/* The queue exists as long as a namespace of @ctrl is live. */
struct request_queue *mp_layout_admin_queue(const struct nvme_ctrl *ctrl);

/* Returns the NVMe status of a completed request. */
u16 mp_layout_status(struct request *req);

/* Returns completion dwords 0 (low) and 1 (high) of a completed request. */
u64 mp_layout_result(struct request *req);

#endif /* NVME_MPATH_EXT_LAYOUT_H */
