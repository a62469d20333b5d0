/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The admin queue of a controller, shared by all paths through it: one question at a
 * time, in the order in which they came, and beside it one request for a sign of life. A
 * command that nobody waits for any more keeps the queue, not its sender, until it has
 * ended; so a sender can go at any time.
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
 * The queue of the controller behind a path, or an ERR_PTR and what is wrong in
 * *@reason. All that is ever allocated is allocated here.
 */
struct admin *admin_get(struct block_device *bdev, const char **reason);
void admin_put(struct admin *admin);

/**
 * struct admin_user - who asks, one question at a time
 * @entry: of the admin queue's
 * @wait: the queue's, too: here it waits for its turn and for its answer
 * @cancelled: whether it has lost interest in its question
 * @lost: called each time that a command finds that nothing gets through the controller
 *	any more; in any context, with a spinlock held
 */
struct admin_user {
	struct list_head entry;
	wait_queue_head_t wait;
	const bool *cancelled;
	void (*lost)(struct admin_user *user);
};

void admin_join(struct admin *admin, struct admin_user *user);
/* Afterwards it hears nothing any more. */
void admin_leave(struct admin *admin, struct admin_user *user);

/**
 * struct admin_answer - how a request ended
 * @sent_ns: when it was sent, which is after its wait for its turn
 * @result: completion dwords 0 (low) and 1 (high), of the driver
 * @outcome: the block layer's word on it
 * @status: the driver's
 */
struct admin_answer {
	u64 sent_ns;
	u64 result;
	blk_status_t outcome;
	u16 status;
};

/*
 * Sends a command and waits for its answer, no longer than @timeout_ms and no
 * longer than @user is not cancelled. Returns 0 if there is one, else
 *
 *	-EBUSY		other questions were in the way for most of the time, or
 *			there was no free tag
 *	-ENODEV		the controller is being removed
 *	-ETIMEDOUT	no answer so far
 *	-ECANCELED	@user is cancelled
 */
int admin_ask(struct admin *admin, struct admin_user *user, struct nvme_command *cmd,
	      unsigned int timeout_ms, struct admin_answer *answer);

/*
 * Sends a Keep Alive and does not wait, unless the last one is still on its way or
 * was sent less than @interval_ms ago. If there is no answer within @silence_ms,
 * the NVMe host is made to end the connection, and with it what is in flight there; 0: as
 * late as for any other command.
 */
void admin_watch(struct admin *admin, unsigned int interval_ms, unsigned int silence_ms);

/* Wakes one that has been cancelled. Also from within the @lost of any user. */
void admin_cancelled(struct admin_user *user);

int admin_init(void);
/* After the last admin_put(). Waits for the commands that nobody waited for. */
void admin_exit(void);

#endif /* NVME_MPATH_EXT_ADMIN_H */
