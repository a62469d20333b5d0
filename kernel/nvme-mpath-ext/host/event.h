/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * uevents of the disk.
 */
#ifndef NVME_MPATH_EXT_EVENT_H
#define NVME_MPATH_EXT_EVENT_H

#include "head.h"

/* Both with head->lock held: soon there is one about the path's new state. */
void mp_event_path(struct mp_path *path, enum mp_event event);
void mp_event_queue_timeout(struct mp_head *head);

/* With head->lock held, when the path gives up its slot: what is due of it is told yet. */
void mp_event_slot_emptied(struct mp_path *path);

/* A work item. */
void mp_event_tell(struct work_struct *work);

#endif /* NVME_MPATH_EXT_EVENT_H */
