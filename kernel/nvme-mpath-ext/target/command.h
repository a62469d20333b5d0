/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Decodes Set Namespace Active and encodes its completion, as specified in
 * Documentation/internals/set-namespace-active.rst. These functions have no side effects.
 */
#ifndef NVMET_MPATH_EXT_COMMAND_H
#define NVMET_MPATH_EXT_COMMAND_H

#include <linux/nvme.h>
#include <linux/nvme-mpath-ext.h>
#include <linux/nvmet-mpath-ext.h>

/*
 * Fills in the action, flags, namespace ID and epoch from @cmd. Returns 0, or the NVMe status
 * for a command that violates the specification.
 */
u16 nvmet_mp_command_decode(const struct nvme_command *cmd,
			    struct nvmet_mpath_ext_command *command);

/* Returns completion dwords 0 (low) and 1 (high) for @answer. */
u64 nvmet_mp_command_result(const struct nvmet_mpath_ext_answer *answer);

/* Returns 0, or -EINVAL if a field of @answer is out of range. */
int nvmet_mp_command_check_answer(const struct nvmet_mpath_ext_answer *answer);

#endif /* NVMET_MPATH_EXT_COMMAND_H */
