/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The offsets of four fields in private structures of the NVMe host driver.
 *
 * The defaults fit Debian's 6.1 and 6.12 kernels. For other kernels, set the module parameter
 * "layout". The offsets that lead to the admin queue are validated for each controller before
 * use. A completion status is trusted only if the block layer agrees; see mp_sna_decode().
 */
#ifndef NVME_MPATH_EXT_LAYOUT_H
#define NVME_MPATH_EXT_LAYOUT_H

#include <linux/blk-mq.h>
#include <linux/nvme.h>
#include <linux/types.h>

struct block_device;
struct nvme_ctrl;

/* Exported by nvme-core.ko. */
void nvme_init_request(struct request *req, struct nvme_command *cmd);
int nvme_reset_ctrl(struct nvme_ctrl *ctrl);

enum layout_field {
	LAYOUT_CTRL_ADMIN_Q,
	LAYOUT_CTRL_ADMIN_TAGSET,
	LAYOUT_REQUEST_RESULT,
	LAYOUT_REQUEST_STATUS,
	LAYOUT_NR_FIELDS,
};

/* Offsets in bytes. */
struct layout {
	u16 at[LAYOUT_NR_FIELDS];
};

struct layout mp_layout_get(void);

/*
 * Returns the admin queue of @ctrl. If a field is not at the offset in @layout, logs the field
 * and returns ERR_PTR(-EINVAL). A wrong offset cannot cause a fault. @io_set is the tag set of
 * the path.
 */
struct request_queue *mp_layout_admin_queue(const struct layout *layout, const void *ctrl,
					    const struct blk_mq_tag_set *io_set);

/* Returns the NVMe status of a completed request. */
static inline u16 mp_layout_status(const struct layout *layout, struct request *req)
{
	return *(const u16 *)(blk_mq_rq_to_pdu(req) + layout->at[LAYOUT_REQUEST_STATUS]);
}

/* Returns completion dwords 0 (low) and 1 (high). */
static inline u64 mp_layout_result(const struct layout *layout, struct request *req)
{
	const __le64 *result = blk_mq_rq_to_pdu(req) + layout->at[LAYOUT_REQUEST_RESULT];

	return le64_to_cpu(*result);
}

#endif /* NVME_MPATH_EXT_LAYOUT_H */
