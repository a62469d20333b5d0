/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The activation method "nvme": sends Set Namespace Active on the admin queue of the path's
 * controller.
 */
#ifndef NVME_MPATH_EXT_ACTIVATE_NVME_H
#define NVME_MPATH_EXT_ACTIVATE_NVME_H

int mp_nvme_init(void);

/* Call after the last detach. Waits for commands that are still in flight. */
void mp_nvme_exit(void);

#endif /* NVME_MPATH_EXT_ACTIVATE_NVME_H */
