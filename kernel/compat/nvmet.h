/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Offsets into private NVMe target structures that differ between kernels.
 */
#ifndef DNVME_COMPAT_NVMET_H
#define DNVME_COMPAT_NVMET_H

#include <linux/version.h>

#if KERNEL_VERSION(6, 12, 0) <= LINUX_VERSION_CODE
#define NVMET_OPS_INSTALL_QUEUE	72
#else
#define NVMET_OPS_INSTALL_QUEUE	64
#endif

#endif /* DNVME_COMPAT_NVMET_H */
