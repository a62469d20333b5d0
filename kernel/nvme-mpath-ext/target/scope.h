/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The module acts only on subsystems whose attr_model is NVMET_MPATH_EXT_MODEL. The subsystems of
 * other software, and the discovery subsystem, behave as they do without the module. The one
 * exception is the limit on the number of discovery controllers; see admission.h.
 */
#ifndef NVMET_MPATH_EXT_SCOPE_H
#define NVMET_MPATH_EXT_SCOPE_H

#include <linux/types.h>

struct nvmet_ctrl;

/*
 * Returns whether @ctrl belongs to one of dnvme's subsystems. @ctrl may be NULL, as for a queue
 * that is not connected; then the result is false. Any context.
 */
bool nvmet_mp_in_scope(const struct nvmet_ctrl *ctrl);

/* The same for a struct nvmet_subsys. */
bool nvmet_mp_subsys_in_scope(const void *subsys);

#endif /* NVMET_MPATH_EXT_SCOPE_H */
