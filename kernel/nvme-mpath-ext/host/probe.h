/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Periodic monitoring of a path. Probes an inactive path, sends heartbeats on an active path,
 * and detects the removal or growth of the device.
 */
#ifndef NVME_MPATH_EXT_PROBE_H
#define NVME_MPATH_EXT_PROBE_H

#include <linux/workqueue.h>

#define MP_PROBE_MS 1000

void mp_probe_work(struct work_struct *work);

#endif /* NVME_MPATH_EXT_PROBE_H */
