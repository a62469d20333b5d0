/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Releases closed TCP queues in threads of their own.
 *
 * nvmet-tcp releases a queue in a worker of nvmet_wq, which waits for the I/O of that queue. The
 * number of workers is limited, and they also accept connections. If that I/O needs a connection
 * to another node whose workers are used up in the same way, both nodes wait forever.
 *
 * nvmet flushes nvmet_wq before it frees a port, and dnvmed relies on that as a barrier for the
 * I/O of the port. The removal of a port therefore waits for the threads too.
 */
#ifndef NVMET_MPATH_EXT_RELEASE_H
#define NVMET_MPATH_EXT_RELEASE_H

#include <linux/types.h>

struct config_item;
struct module;
struct work_struct;

/*
 * Starts using threads. @transport is nvmet-tcp, or NULL if that is built in. Any context, but
 * only while the hooks are armed.
 */
void nvmet_mp_release_enable(struct module *transport);

/* Whether the current task is calling nvmet on behalf of one of the next two functions. */
bool nvmet_mp_release_is_nested(void);

/* Replaces nvmet_tcp_release_queue_work(). */
void nvmet_mp_release_queue(struct work_struct *work);

/* Replaces nvmet_port_release(). */
void nvmet_mp_release_port(struct config_item *item);

/* Stops using threads, and waits for the existing ones. Call it while the hooks are armed. */
void nvmet_mp_release_stop(void);

/* Waits for the two replacements, and permits nvmet_mp_release_enable() again. May sleep. */
void nvmet_mp_release_reset(void);

#endif /* NVMET_MPATH_EXT_RELEASE_H */
