// SPDX-License-Identifier: GPL-2.0-only

#include <linux/nvmet-mpath-ext.h>
#include <linux/string.h>
#include <linux/uaccess.h>

#include "layout.h"
#include "scope.h"

/*
 * Until a host has identified the subsystem, a write to attr_model may free the string at any
 * time, under a mutex that cannot be taken here. dnvmed sets the model before it exports.
 */
bool nvmet_mp_subsys_in_scope(const void *subsys)
{
	char model[sizeof(NVMET_MPATH_EXT_MODEL)];

	return !copy_from_kernel_nofault(model, nvmet_mp_model(subsys), sizeof(model)) &&
	       !memcmp(model, NVMET_MPATH_EXT_MODEL, sizeof(model));
}

bool nvmet_mp_in_scope(const struct nvmet_ctrl *ctrl)
{
	return ctrl && nvmet_mp_subsys_in_scope(nvmet_mp_subsys(ctrl));
}
