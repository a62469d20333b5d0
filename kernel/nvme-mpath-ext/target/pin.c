// SPDX-License-Identifier: GPL-2.0-only

#include <linux/configfs.h>
#include <linux/module.h>
#include <linux/sysfs.h>
#include <linux/xarray.h>

#include "layout.h"
#include "pin.h"
#include "scope.h"

/* The items, indexed by their address. Each entry holds a reference to the module. */
static DEFINE_XARRAY(pin_items);

void nvmet_mp_pin_add(struct config_item *item)
{
	if (!nvmet_mp_subsys_in_scope(nvmet_mp_subsys_of(item)) || !try_module_get(THIS_MODULE))
		return;
	/* If memory is short, the next read of attr_model tries again. */
	if (xa_insert(&pin_items, (unsigned long)item, item, GFP_NOWAIT | __GFP_NOWARN))
		module_put(THIS_MODULE);
}

void nvmet_mp_pin_remove(struct config_item *item)
{
	if (xa_erase(&pin_items, (unsigned long)item))
		module_put(THIS_MODULE);
}

void nvmet_mp_pin_remove_all(void)
{
	struct config_item *item;
	unsigned long index;

	xa_for_each(&pin_items, index, item)
		nvmet_mp_pin_remove(item);
}

static int nvmet_mp_pin_get_param(char *buffer, const struct kernel_param *param)
{
	return sysfs_emit(buffer, "%c\n", xa_empty(&pin_items) ? 'N' : 'Y');
}

static int nvmet_mp_pin_set_param(const char *text, const struct kernel_param *param)
{
	bool pinned;

	if (kstrtobool(text, &pinned) || pinned)
		return -EINVAL;
	nvmet_mp_pin_remove_all();
	return 0;
}

static const struct kernel_param_ops pin_param_ops = {
	.set = nvmet_mp_pin_set_param,
	.get = nvmet_mp_pin_get_param,
};

module_param_cb(pinned, &pin_param_ops, NULL, 0644);
MODULE_PARM_DESC(pinned, "Whether dnvme's subsystems keep the module loaded; write N to allow unloading");
