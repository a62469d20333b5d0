// SPDX-License-Identifier: GPL-2.0-only
/*
 * Gives an unmodified nvmet the admin command "Set Namespace Active": each one
 * goes to the reader of /dev/nvmet-mpath-ext and is completed by its answer.
 * Specified in Documentation/design/set-namespace-active.rst. And a host that
 * connects anew waits for its old connection: see reconnect.h.
 */

#include <linux/module.h>
#include <linux/rcupdate.h>

#include "chardev.h"
#include "hook.h"
#include "hosts.h"
#include "pending.h"
#include "reconnect.h"

/*
 * Nobody has the device open, so nothing waits for an answer. The last grace
 * period is for those who are about to return from the module.
 */
static void leave_nvmet(void)
{
	hook_exit();
	pending_exit();
	reconnect_exit();
	synchronize_rcu_tasks();
}

static int __init nvmet_mpath_ext_register_devices(void)
{
	int r = hosts_register();

	if (r)
		return r;
	r = chardev_register();
	if (r)
		hosts_unregister();
	return r;
}

/* The devices come last: loading must not fail while one of them is open. */
static int __init nvmet_mpath_ext_init(void)
{
	int r = hook_init();

	if (!r)
		r = nvmet_mpath_ext_register_devices();
	if (r)
		leave_nvmet();
	return r;
}

static void __exit nvmet_mpath_ext_exit(void)
{
	chardev_unregister();
	hosts_unregister();
	leave_nvmet();
}

MODULE_SOFTDEP("pre: nvmet-tcp");
module_init(nvmet_mpath_ext_init);
module_exit(nvmet_mpath_ext_exit);

MODULE_DESCRIPTION("Set Namespace Active for the NVMe target");
MODULE_AUTHOR("the dnvme project");
MODULE_VERSION("1.0.0");
MODULE_LICENSE("GPL");
