/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Access to the admin queue of a controller, shared by all paths through that controller.
 *
 * Commands run one at a time in FIFO order. One heartbeat can be in flight in addition. An
 * abandoned command occupies the queue until it completes, but does not refer to its sender, so
 * a sender can stop waiting at any time.
 */
#ifndef NVME_MPATH_EXT_ADMIN_H
#define NVME_MPATH_EXT_ADMIN_H

#include <linux/list.h>
#include <linux/types.h>
#include <linux/wait.h>

#include "command.h"

struct admin;
struct block_device;

/*
 * Returns the admin queue of the controller of @bdev. On failure, returns an ERR_PTR and sets
 * *@reason for the log. No other function here allocates memory.
 */
struct admin *mp_admin_get(struct block_device *bdev, const char **reason);
void mp_admin_put(struct admin *admin);

/**
 * struct admin_user - a sender of commands, one at a time
 * @entry: in the queue's list of users; protected by the queue's lock
 * @wait: the sender waits here for its turn and for the completion
 * @cancelled: points to the flag that cancels the current command; constant
 * @lost: called whenever a command finds that the connection to the controller is lost. Runs in
 *     any context with a spinlock held. Constant.
 */
struct admin_user {
	struct list_head entry;
	wait_queue_head_t wait;
	const bool *cancelled;
	void (*lost)(struct admin_user *user);
};

void mp_admin_add_user(struct admin *admin, struct admin_user *user);
/* After this returns, @user->lost is no longer called. */
void mp_admin_remove_user(struct admin *admin, struct admin_user *user);

/**
 * struct admin_answer - the result of a command
 * @sent_ns: submission time, which follows the wait for the queue
 * @result: completion dwords 0 (low) and 1 (high), from the NVMe driver
 * @outcome: status from the block layer
 * @status: status from the NVMe driver
 */
struct admin_answer {
	u64 sent_ns;
	u64 result;
	blk_status_t outcome;
	u16 status;
};

/*
 * Sends a command and waits until it completes, @timeout_ms has passed, or @user is cancelled.
 * Returns 0 if the command completed, or else:
 *
 *	-EBUSY		other commands occupied the queue for most of the time,
 *			or no tag was free
 *	-ENODEV		the controller is being removed
 *	-ETIMEDOUT	the command has not completed yet
 *	-ECANCELED	@user was cancelled
 */
int mp_admin_execute(struct admin *admin, struct admin_user *user, struct nvme_command *cmd,
		     unsigned int timeout_ms, struct admin_answer *answer);

/*
 * Sends a Keep Alive without waiting for it. Does nothing if the previous one is still in
 * flight or was sent less than @interval_ms ago. If no reply arrives within @timeout_ms, forces
 * the NVMe host to drop the connection, which fails its in-flight I/O. A @timeout_ms of 0
 * selects the timeout of other commands.
 */
void mp_admin_heartbeat(struct admin *admin, unsigned int interval_ms, unsigned int timeout_ms);

/* Wakes @user after it was cancelled. May be called from the lost callback of any user. */
void mp_admin_wake_cancelled(struct admin_user *user);

int mp_admin_init(void);
/* Call after the last mp_admin_put(). Waits for abandoned commands. */
void mp_admin_exit(void);

#endif /* NVME_MPATH_EXT_ADMIN_H */
