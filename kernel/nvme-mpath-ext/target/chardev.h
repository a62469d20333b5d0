/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * /dev/nvmet-mpath-ext. include/uapi/linux/nvmet-mpath-ext.h defines its protocol.
 */
#ifndef NVMET_MPATH_EXT_CHARDEV_H
#define NVMET_MPATH_EXT_CHARDEV_H

int nvmet_mp_chardev_register(void);
void nvmet_mp_chardev_unregister(void);

#endif /* NVMET_MPATH_EXT_CHARDEV_H */
