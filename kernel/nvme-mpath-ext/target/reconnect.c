// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/atomic.h>
#include <linux/delay.h>
#include <linux/jiffies.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/net.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/string.h>
#include <linux/wait_bit.h>
#include <linux/xarray.h>
#include <net/ipv6.h>

#include "hosts.h"
#include "layout.h"
#include "pending.h"
#include "reconnect.h"

/* Shorter than the default keep-alive timeout, after which nvmet deletes the new controller too. */
#define WAIT_MS 3000
#define POLL_MS 10

/* The endpoints of a TCP connection, without the host's port, which changes on each connect. */
struct route {
	struct in6_addr host;
	struct in6_addr target;
	u32 service;
};

/*
 * Maps a controller ID to the route of the last controller that had it. nvmet reuses an ID only
 * after its controller has left the subsystem's list. Protected by the xarray's lock.
 */
static DEFINE_XARRAY(routes);
static atomic_t running;	/* calls that nvmet_mp_reconnect_exit() must wait for */

/**
 * struct reconnect_attempt - an admin Connect command whose route is not stored yet
 * @entry: in reconnect_attempts
 * @task: executes the command
 * @number: increases along the list
 *
 * nvmet lists a controller before it installs the queue. In between, the controller's entry in
 * routes is missing, or is that of an earlier controller with the same identifier.
 */
struct reconnect_attempt {
	struct list_head entry;
	const struct task_struct *task;
	u64 number;
};

static DEFINE_SPINLOCK(reconnect_lock);	/* protects the following, and the listed attempts */
static LIST_HEAD(reconnect_attempts);
static u64 reconnect_last_number;

static struct reconnect_attempt *nvmet_mp_reconnect_own_attempt(void)
{
	struct reconnect_attempt *attempt;

	lockdep_assert_held(&reconnect_lock);
	list_for_each_entry(attempt, &reconnect_attempts, entry)
		if (attempt->task == current)
			return attempt;
	return NULL;
}

bool nvmet_mp_reconnect_is_tracked(void)
{
	bool tracked;

	spin_lock(&reconnect_lock);
	tracked = nvmet_mp_reconnect_own_attempt();
	spin_unlock(&reconnect_lock);
	return tracked;
}

void nvmet_mp_reconnect_untrack(void)
{
	struct reconnect_attempt *attempt;

	spin_lock(&reconnect_lock);
	attempt = nvmet_mp_reconnect_own_attempt();
	if (attempt)
		list_del(&attempt->entry);
	spin_unlock(&reconnect_lock);
}

void nvmet_mp_reconnect_execute(struct nvmet_req *req)
{
	struct reconnect_attempt attempt = { .task = current };

	atomic_inc(&running);
	spin_lock(&reconnect_lock);
	attempt.number = ++reconnect_last_number;
	list_add_tail(&attempt.entry, &reconnect_attempts);
	spin_unlock(&reconnect_lock);
	nvmet_mp_execute(req);
	nvmet_mp_reconnect_untrack();
	if (atomic_dec_and_test(&running))
		wake_up_var(&running);
}

/* The number of the oldest attempt, or the next number if there is none. */
static u64 nvmet_mp_reconnect_oldest_number(void)
{
	struct reconnect_attempt *oldest;
	u64 number;

	spin_lock(&reconnect_lock);
	oldest = list_first_entry_or_null(&reconnect_attempts, struct reconnect_attempt, entry);
	number = oldest ? oldest->number : reconnect_last_number + 1;
	spin_unlock(&reconnect_lock);
	return number;
}

/* Waits until every controller that is listed now has stored its route. False at @deadline. */
static bool nvmet_mp_reconnect_wait_for_routes(unsigned long deadline)
{
	u64 newest;

	spin_lock(&reconnect_lock);
	newest = reconnect_last_number;
	spin_unlock(&reconnect_lock);
	while (nvmet_mp_reconnect_oldest_number() <= newest) {
		if (time_after(jiffies, deadline))
			return false;
		msleep(POLL_MS);
	}
	return true;
}

static void nvmet_mp_read_address(const struct sockaddr_storage *from, struct in6_addr *address,
				  u32 *service)
{
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)from;
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)from;

	if (from->ss_family == AF_INET6) {
		*address = v6->sin6_addr;
		*service = be16_to_cpu(v6->sin6_port);
	} else {
		ipv6_addr_set_v4mapped(v4->sin_addr.s_addr, address);
		*service = be16_to_cpu(v4->sin_port);
	}
}

/* Returns 0, or -ENOTCONN if the host has already disconnected. */
static int nvmet_mp_read_route(const struct nvmet_sq *sq, struct route *route)
{
	struct sockaddr_storage address = {};
	int r;

	r = kernel_getpeername(nvmet_mp_sq_socket(sq), (struct sockaddr *)&address);
	if (r < 0)
		return r;
	nvmet_mp_read_address(&address, &route->host, &route->service);
	r = kernel_getsockname(nvmet_mp_sq_socket(sq), (struct sockaddr *)&address);
	if (r < 0)
		return r;
	nvmet_mp_read_address(&address, &route->target, &route->service);
	return 0;
}

static int nvmet_mp_store_route(const struct nvmet_sq *sq)
{
	struct route *route = kmalloc(sizeof(*route), GFP_KERNEL);
	void *before = NULL;
	int r;

	if (!route)
		return -ENOMEM;
	r = nvmet_mp_read_route(sq, route);
	if (!r) {
		before = xa_store(&routes, nvmet_mp_cntlid(nvmet_mp_sq_ctrl(sq)), route,
				  GFP_KERNEL);
		r = xa_err(before);
	}
	kfree(r ? route : before);
	return r;
}

/* How an older controller relates to a new one, in ascending order of closeness. */
enum ctrl_relation {
	UNRELATED,
	OTHER_ADDRESS,		/* same host and port, but another address; may still be in use */
	REPLACED,
};

/*
 * A controller that predates the module has no stored route, and is treated as replaced. The
 * lock is needed because a connecting controller frees the previous route of its ID.
 */
static enum ctrl_relation nvmet_mp_ctrl_relation(const struct nvmet_ctrl *old,
						 const struct nvmet_ctrl *ctrl)
{
	const struct route *before, *now;
	enum ctrl_relation found = REPLACED;

	if (strcmp(nvmet_mp_hostnqn(old), nvmet_mp_hostnqn(ctrl)))
		return UNRELATED;
	xa_lock(&routes);
	before = xa_load(&routes, nvmet_mp_cntlid(old));
	now = xa_load(&routes, nvmet_mp_cntlid(ctrl));
	if (before && (before->service != now->service ||
		       !ipv6_addr_equal(&before->target, &now->target)))
		found = UNRELATED;
	else if (before && !ipv6_addr_equal(&before->host, &now->host))
		found = OTHER_ADDRESS;
	xa_unlock(&routes);
	return found;
}

/*
 * Disconnects the older controllers that @ctrl replaces. Returns the closest relation among the
 * older controllers that still exist.
 */
static enum ctrl_relation nvmet_mp_disconnect_replaced(const struct nvmet_ctrl *ctrl)
{
	struct mutex *lock = nvmet_mp_ctrls_lock(nvmet_mp_subsys(ctrl));
	enum ctrl_relation left = UNRELATED;
	struct list_head *entry;

	mutex_lock(lock);
	list_for_each(entry, nvmet_mp_ctrls(nvmet_mp_subsys(ctrl))) {
		struct nvmet_ctrl *old = nvmet_mp_ctrl_at(entry);
		enum ctrl_relation found;

		if (old == ctrl)
			break;
		found = nvmet_mp_ctrl_relation(old, ctrl);
		left = max(left, found);
		if (found != REPLACED)
			continue;
		nvmet_mp_pending_drop(old);
		nvmet_ctrl_fatal_error(old);
	}
	mutex_unlock(lock);
	return left;
}

static bool nvmet_mp_wait_for_replaced(const struct nvmet_ctrl *ctrl)
{
	unsigned long deadline = jiffies + msecs_to_jiffies(WAIT_MS);
	enum ctrl_relation left;

	if (!nvmet_mp_reconnect_wait_for_routes(deadline))
		return false;
	left = nvmet_mp_disconnect_replaced(ctrl);
	if (left == UNRELATED)
		return true;
	if (left == OTHER_ADDRESS) {
		pr_info_ratelimited("host %s is refused at %s while it is connected to that port from another address\n",
				    nvmet_mp_hostnqn(ctrl), nvmet_mp_subsysnqn(ctrl));
		return false;
	}
	pr_info("host %s reconnects to %s: disconnecting its controllers older than %u\n",
		nvmet_mp_hostnqn(ctrl), nvmet_mp_subsysnqn(ctrl), nvmet_mp_cntlid(ctrl));
	while (nvmet_mp_disconnect_replaced(ctrl) != UNRELATED) {
		if (time_after(jiffies, deadline))
			return false;
		msleep(POLL_MS);
	}
	return true;
}

/*
 * Installs the admin queue as if it were an I/O queue, for two reasons. The hook ignores I/O
 * queues. And for an admin queue, nvmet-tcp in Linux 6.1 waits for every connection that is
 * being released on this node, even one that is blocked on a hung disk or that waits for this
 * connect.
 */
static u16 nvmet_mp_call_install_queue(struct nvmet_sq *sq)
{
	u16 status;

	nvmet_mp_sq_set_qid(sq, 1);
	status = nvmet_mp_install_queue(sq);
	nvmet_mp_sq_set_qid(sq, 0);
	return status;
}

u16 nvmet_mp_reconnect_install(struct nvmet_sq *sq)
{
	u16 status = NVME_SC_CONNECT_CTRL_BUSY;
	int r;

	atomic_inc(&running);
	r = nvmet_mp_store_route(sq);
	nvmet_mp_reconnect_untrack();
	if (nvmet_mp_hosts_is_evicted(nvmet_mp_sq_ctrl(sq)))
		status = NVME_SC_CONNECT_INVALID_HOST | NVMET_MPATH_EXT_DNR;
	else if (!r && nvmet_mp_wait_for_replaced(nvmet_mp_sq_ctrl(sq)))
		status = nvmet_mp_call_install_queue(sq);
	if (atomic_dec_and_test(&running))
		wake_up_var(&running);
	return status;
}

void nvmet_mp_reconnect_exit(void)
{
	struct route *route;
	unsigned long cntlid;

	wait_var_event(&running, !atomic_read(&running));
	xa_for_each(&routes, cntlid, route)
		kfree(route);
	xa_destroy(&routes);
}
