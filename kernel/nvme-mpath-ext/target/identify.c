// SPDX-License-Identifier: GPL-2.0-only

#include <linux/minmax.h>

#include "identify.h"
#include "layout.h"
#include "scope.h"

/*
 * 2^8 pages of 4 KiB, as with nvmet-rdma. A host fills its queue with Write Zeroes commands of
 * this size at once, and the last of them must complete within its I/O timeout.
 */
#define IDENTIFY_MDTS 8

void nvmet_mp_identify_filter_reply(const struct nvmet_req *req, void *data, size_t len)
{
	const struct nvme_identify *cmd = &nvmet_mp_req_cmd(req)->identify;
	const struct nvmet_sq *sq = nvmet_mp_req_sq(req);
	struct nvme_id_ctrl *id = data;

	if (!nvmet_mp_sq_qid(sq) && cmd->opcode == nvme_admin_identify &&
	    cmd->cns == NVME_ID_CNS_CTRL && len == sizeof(*id) &&
	    nvmet_mp_in_scope(nvmet_mp_sq_ctrl(sq)))
		id->mdts = min_not_zero(id->mdts, (u8)IDENTIFY_MDTS);
}
