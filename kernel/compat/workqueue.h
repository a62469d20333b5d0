/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The current names of workqueues and their flags. Newer kernels warn about the old ones.
 */
#ifndef DNVME_COMPAT_WORKQUEUE_H
#define DNVME_COMPAT_WORKQUEUE_H

#include <linux/workqueue.h>

#include <compat-features.h>

#if !COMPAT_HAVE_WQ_PERCPU
#define WQ_PERCPU 0
#define system_percpu_wq system_wq
#define system_dfl_wq system_unbound_wq
#endif

#endif /* DNVME_COMPAT_WORKQUEUE_H */
