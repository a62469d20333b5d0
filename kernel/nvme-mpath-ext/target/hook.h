/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * How an unmodified nvmet comes to execute the command: it asks
 * nvmet_report_invalid_opcode() for the status of each command that it does not
 * know, and a hook there claims ours. Commands that nvmet knows never come by.
 * The other hooks serve reconnect.h, hosts.h and pin.h.
 */
#ifndef NVMET_MPATH_EXT_HOOK_H
#define NVMET_MPATH_EXT_HOOK_H

/*
 * Checks the layout and arms the hooks, now and whenever nvmet-tcp is loaded again.
 * -EINVAL: another layout; -EBUSY: a hook is taken, or ftrace is disabled; -ENODEV: nvmet-tcp is
 * not loaded. The log says more. hook_exit() must follow in any case.
 */
int hook_init(void);

/*
 * Claims nothing any more. Afterwards no claimed command is left to be executed, and
 * reconnect_execute() and reconnect_install() have been begun for the last time. May sleep.
 */
void hook_exit(void);

#endif /* NVMET_MPATH_EXT_HOOK_H */
