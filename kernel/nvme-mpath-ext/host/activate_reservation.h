/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The activation method "reservation", for storage arrays: the active path is the one that
 * holds a persistent reservation.
 *
 * The reservation has the head's key and the type Write Exclusive. Only this type blocks writes
 * from all other paths, registered or not, and still allows the reads that probe a standby
 * path. A path takes over in four steps:
 *
 * 1. Register the head's key, ignoring any existing key.
 * 2. Reserve, in case there is no holder. Preempting takes over only an existing reservation.
 * 3. Preempt and abort the head's key, that is, the other paths. Their in-flight commands end
 *    before this command completes.
 * 4. Reserve again. This succeeds only for the holder, so it confirms the takeover.
 *
 * A reservation with a different key belongs to another host and is never preempted.
 */
#ifndef NVME_MPATH_EXT_ACTIVATE_RESERVATION_H
#define NVME_MPATH_EXT_ACTIVATE_RESERVATION_H

#include <linux/types.h>

struct block_device;

/*
 * Calls pr_register of @bdev, and retries after a unit attention. Returns 0, a negative errno
 * or the device's status. May sleep.
 */
int mp_pr_register(struct block_device *bdev, u64 old_key, u64 new_key, u32 flags);

/* Returns whether @result, a return value of pr_ops, is a reservation conflict. */
bool mp_pr_is_conflict(int result);

int mp_pr_init(void);

/* Call after the last detach. */
void mp_pr_exit(void);

#endif /* NVME_MPATH_EXT_ACTIVATE_RESERVATION_H */
