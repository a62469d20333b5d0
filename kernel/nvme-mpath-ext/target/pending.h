/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Commands on their way to the reader of the device and back. Each is completed
 * exactly once: by an answer, when its time is over, or when nobody can answer
 * any more. A command that waits keeps its queue, and so its controller, from
 * being torn down: hence the bound.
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

/* What nvmet executes for a command that was claimed. Any context. */
void pending_execute(struct nvmet_req *req);

/* A reader comes: -EBUSY if there is one that lives. It goes: what waits is told so. */
int pending_open(const struct file *file);
void pending_close(const struct file *file);

/* Its host has given the controller up: nobody waits for the answers. */
void pending_drop(const struct nvmet_ctrl *ctrl);

/* With EPOLLIN unless pending_take() would say -EAGAIN. */
__poll_t pending_poll(const struct file *file);

/*
 * Hands out the oldest command that was not. -EAGAIN: there is none. -ESTALE:
 * whoever has opened @file is dead, and another reader has come.
 */
int pending_take(const struct file *file, struct nvmet_mpath_ext_command *command);

/* Takes back what pending_take() handed out and could not be delivered. */
void pending_untake(u64 id);

/* Completes a command. -ENOENT: it has been completed already, or is not for @file. */
int pending_answer(const struct file *file, const struct nvmet_mpath_ext_answer *answer);

/* After the last pending_execute(). May sleep. */
void pending_exit(void);

#endif /* NVMET_MPATH_EXT_PENDING_H */
