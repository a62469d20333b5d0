/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A host whose connection broke makes another one and sends again what was under
 * way. Its first copy may still be below the old connection, and would land after
 * the second: nvmet orders nothing between the two. So an admin queue over TCP is
 * accepted only when the controllers before it of the same host on the same port
 * have ended, and with them all that they had to do. Those from the same address
 * are ended here: who connects anew has given them up. One from another address is
 * left to its keep-alive time-out, or two links of a host would end each other.
 */
#ifndef NVMET_MPATH_EXT_RECONNECT_H
#define NVMET_MPATH_EXT_RECONNECT_H

#include <linux/types.h>

struct nvmet_req;
struct nvmet_sq;

/*
 * In place of nvmet_execute_admin_connect(). Calls that function, and tracks the current task
 * until reconnect_untrack(). Later connects wait for tracked tasks. May sleep.
 */
void reconnect_execute(struct nvmet_req *req);

/* Both refer to the current task, and do not sleep. */
bool reconnect_is_tracked(void);
void reconnect_untrack(void);

/*
 * In place of nvmet_tcp_install_queue(), for an admin queue. May sleep. Returns its
 * status, or that the controller is busy: then the host tries again.
 */
u16 reconnect_install(struct nvmet_sq *sq);

/* After the last reconnect_execute() and reconnect_install() were begun. May sleep. */
void reconnect_exit(void);

#endif /* NVMET_MPATH_EXT_RECONNECT_H */
