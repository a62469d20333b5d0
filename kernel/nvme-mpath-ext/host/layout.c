// SPDX-License-Identifier: GPL-2.0-only

#include <linux/kernel.h>
#include <linux/moduleparam.h>

#include "../btf/btf.h"
#include "layout.h"

static char *btf[MP_BTF_MAX_FILES] = { "/sys/kernel/btf/vmlinux", "/sys/kernel/btf/nvme_core" };
static unsigned int btf_count = 1 + IS_MODULE(CONFIG_NVME_CORE);
module_param_array(btf, charp, &btf_count, 0444);
MODULE_PARM_DESC(btf, "BTF of nvme-core: one file, or a base file and split files (default: from /sys/kernel/btf)");

enum { CTRL_ADMIN_Q, REQUEST_RESULT, REQUEST_STATUS };

static const struct mp_btf_need mp_layout_needs[] = {
	[CTRL_ADMIN_Q] = { "nvme_ctrl", "admin_q", "struct request_queue *" },
	[REQUEST_RESULT] = { "nvme_request", "result", "union nvme_result", sizeof(__le64) },
	[REQUEST_STATUS] = { "nvme_request", "status", "u16" },
	{ NULL, "nvme_init_request", "void (struct request *, struct nvme_command *)" },
	{ NULL, "nvme_reset_ctrl", "u32 (struct nvme_ctrl *)" },
};

static unsigned int mp_layout[ARRAY_SIZE(mp_layout_needs)] __ro_after_init;

int __init mp_layout_init(void)
{
	return mp_btf_resolve(btf, btf_count, mp_layout_needs, ARRAY_SIZE(mp_layout), mp_layout);
}

struct request_queue *mp_layout_admin_queue(const struct nvme_ctrl *ctrl)
{
	return *(struct request_queue * const *)((const void *)ctrl + mp_layout[CTRL_ADMIN_Q]);
}

/* Every transport begins the private data of a request with struct nvme_request. */
u16 mp_layout_status(struct request *req)
{
	return *(const u16 *)(blk_mq_rq_to_pdu(req) + mp_layout[REQUEST_STATUS]);
}

u64 mp_layout_result(struct request *req)
{
	return le64_to_cpup(blk_mq_rq_to_pdu(req) + mp_layout[REQUEST_RESULT]);
}
