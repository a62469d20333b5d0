/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The ftrace hooks that add the command to an unmodified nvmet.
 *
 * nvmet calls nvmet_report_invalid_opcode() for each unknown command, and a hook on that
 * function claims Set Namespace Active. Known commands never reach this hook. The other hooks
 * serve reconnect.h, release.h, admission.h, hosts.h, identify.h and pin.h. No read or write
 * passes a hook.
 */
#ifndef NVMET_MPATH_EXT_HOOK_H
#define NVMET_MPATH_EXT_HOOK_H

/*
 * Validates the layout and arms the hooks, now and whenever nvmet-tcp is loaded again. Returns
 * 0, or logs the details and returns:
 *
 *	-EINVAL		the layout of nvmet is different
 *	-EBUSY		a function has another hook, or ftrace is disabled
 *	-ENODEV		nvmet-tcp is not loaded
 *
 * Call nvmet_mp_hook_exit() even after a failure.
 */
int nvmet_mp_hook_init(void);

/*
 * Disarms the hooks. On return, every claimed command has been passed to
 * nvmet_mp_pending_execute(), and no new call of a function in reconnect.h can start.
 * May sleep.
 */
void nvmet_mp_hook_exit(void);

#endif /* NVMET_MPATH_EXT_HOOK_H */
