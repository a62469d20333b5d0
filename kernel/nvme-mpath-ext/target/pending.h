/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The commands that wait for an answer from the reader of the character device.
 *
 * Each command is completed exactly once: by an answer, by a timeout, or when the reader goes
 * away. The timeout is needed because a pending command blocks the teardown of its queue and
 * its controller.
 */
#ifndef NVMET_MPATH_EXT_PENDING_H
#define NVMET_MPATH_EXT_PENDING_H

#include <linux/nvmet-mpath-ext.h>
#include <linux/poll.h>
#include <linux/wait.h>

struct file;
struct nvmet_ctrl;
struct nvmet_req;

extern struct wait_queue_head pending_wait;

/* The execute function that nvmet calls for a claimed command. Any context. */
void nvmet_mp_pending_execute(struct nvmet_req *req);

/*
 * Register and unregister the reader. Opening returns -EBUSY if a live reader exists. Closing
 * completes all pending commands with "no agent".
 */
int nvmet_mp_pending_open(const struct file *file);
void nvmet_mp_pending_close(const struct file *file);

/* Completes the pending commands of @ctrl, which is being disconnected. */
void nvmet_mp_pending_drop(const struct nvmet_ctrl *ctrl);

/* Reports EPOLLIN unless nvmet_mp_pending_take() would return -EAGAIN. */
__poll_t nvmet_mp_pending_poll(const struct file *file);

/*
 * Copies the oldest unread command to @command. Returns 0, -EAGAIN if there is none, or -ESTALE
 * if the process that opened @file has died and another reader has replaced it.
 */
int nvmet_mp_pending_take(const struct file *file, struct nvmet_mpath_ext_command *command);

/* Marks a command as unread again, after it could not be copied to user space. */
void nvmet_mp_pending_requeue(u64 id);

/*
 * Completes a command. Returns 0, or -ENOENT if the command was already completed or was not
 * read through @file.
 */
int nvmet_mp_pending_answer(const struct file *file, const struct nvmet_mpath_ext_answer *answer);

/* Call after the last nvmet_mp_pending_execute(). May sleep. */
void nvmet_mp_pending_exit(void);

#endif /* NVMET_MPATH_EXT_PENDING_H */
