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

/* Below the usual keep-alive time-out, after which nvmet ends the new controller too. */
#define WAIT_MS 3000
#define POLL_MS 10

/* The ends of a TCP connection, but for the host's port, which is another one each time. */
struct route {
	struct in6_addr host;
	struct in6_addr target;
	u32 service;
};

/*
 * That of the last controller with each identifier. An identifier is given away again
 * only when its controller has left the list of its subsystem.
 */
static DEFINE_XARRAY(routes);
static atomic_t running;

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

static struct reconnect_attempt *reconnect_own_attempt(void)
{
	struct reconnect_attempt *attempt;

	lockdep_assert_held(&reconnect_lock);
	list_for_each_entry(attempt, &reconnect_attempts, entry)
		if (attempt->task == current)
			return attempt;
	return NULL;
}

bool reconnect_is_tracked(void)
{
	bool tracked;

	spin_lock(&reconnect_lock);
	tracked = reconnect_own_attempt();
	spin_unlock(&reconnect_lock);
	return tracked;
}

void reconnect_untrack(void)
{
	struct reconnect_attempt *attempt;

	spin_lock(&reconnect_lock);
	attempt = reconnect_own_attempt();
	if (attempt)
		list_del(&attempt->entry);
	spin_unlock(&reconnect_lock);
}

void reconnect_execute(struct nvmet_req *req)
{
	struct reconnect_attempt attempt = { .task = current };

	atomic_inc(&running);
	spin_lock(&reconnect_lock);
	attempt.number = ++reconnect_last_number;
	list_add_tail(&attempt.entry, &reconnect_attempts);
	spin_unlock(&reconnect_lock);
	layout_execute(req);
	reconnect_untrack();
	if (atomic_dec_and_test(&running))
		wake_up_var(&running);
}

/* The number of the oldest attempt, or the next number if there is none. */
static u64 reconnect_oldest_number(void)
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
static bool reconnect_wait_for_routes(unsigned long deadline)
{
	u64 newest;

	spin_lock(&reconnect_lock);
	newest = reconnect_last_number;
	spin_unlock(&reconnect_lock);
	while (reconnect_oldest_number() <= newest) {
		if (time_after(jiffies, deadline))
			return false;
		msleep(POLL_MS);
	}
	return true;
}

static void read_address(const struct sockaddr_storage *from, struct in6_addr *address,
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

/* Returns 0, or -ENOTCONN: the host has gone already. */
static int read_route(const struct nvmet_sq *sq, struct route *route)
{
	struct sockaddr_storage address = {};
	int r;

	r = kernel_getpeername(layout_socket(sq), (struct sockaddr *)&address);
	if (r < 0)
		return r;
	read_address(&address, &route->host, &route->service);
	r = kernel_getsockname(layout_socket(sq), (struct sockaddr *)&address);
	if (r < 0)
		return r;
	read_address(&address, &route->target, &route->service);
	return 0;
}

static int remember_route(const struct nvmet_sq *sq)
{
	struct route *route = kmalloc(sizeof(*route), GFP_KERNEL);
	void *before = NULL;
	int r;

	if (!route)
		return -ENOMEM;
	r = read_route(sq, route);
	if (!r) {
		before = xa_store(&routes, layout_cntlid(layout_ctrl(sq)), route, GFP_KERNEL);
		r = xa_err(before);
	}
	kfree(r ? route : before);
	return r;
}

/* What an older controller is to a new one. */
enum kinship {
	UNRELATED,
	RIVAL,		/* from another address: it may be well */
	REPLACED,
};

/*
 * Of a controller that is older than the module nothing is on record: it may be the same.
 * Under the lock, since one that is just connecting frees the route that its identifier had.
 */
static enum kinship kinship(const struct nvmet_ctrl *old, const struct nvmet_ctrl *ctrl)
{
	const struct route *before, *now;
	enum kinship found = REPLACED;

	if (strcmp(layout_hostnqn(old), layout_hostnqn(ctrl)))
		return UNRELATED;
	xa_lock(&routes);
	before = xa_load(&routes, layout_cntlid(old));
	now = xa_load(&routes, layout_cntlid(ctrl));
	if (before && (before->service != now->service ||
		       !ipv6_addr_equal(&before->target, &now->target)))
		found = UNRELATED;
	else if (before && !ipv6_addr_equal(&before->host, &now->host))
		found = RIVAL;
	xa_unlock(&routes);
	return found;
}

/* Returns the closest kinship of those that have not ended yet. */
static enum kinship end_replaced(const struct nvmet_ctrl *ctrl)
{
	struct mutex *lock = layout_ctrls_lock(ctrl);
	enum kinship left = UNRELATED;
	struct list_head *entry;

	mutex_lock(lock);
	list_for_each(entry, layout_ctrls(ctrl)) {
		struct nvmet_ctrl *old = layout_ctrl_at(entry);
		enum kinship found;

		if (old == ctrl)
			break;
		found = kinship(old, ctrl);
		left = max(left, found);
		if (found != REPLACED)
			continue;
		pending_drop(old);
		nvmet_ctrl_fatal_error(old);
	}
	mutex_unlock(lock);
	return left;
}

static bool wait_for_replaced(const struct nvmet_ctrl *ctrl)
{
	unsigned long deadline = jiffies + msecs_to_jiffies(WAIT_MS);
	enum kinship left;

	if (!reconnect_wait_for_routes(deadline))
		return false;
	left = end_replaced(ctrl);
	if (left == UNRELATED)
		return true;
	if (left == RIVAL) {
		pr_info_ratelimited("host %s is refused at %s while it is connected to that port from another address\n",
				    layout_hostnqn(ctrl), layout_subsysnqn(ctrl));
		return false;
	}
	pr_info("host %s connects anew to %s: its controllers before %u end first\n",
		layout_hostnqn(ctrl), layout_subsysnqn(ctrl), layout_cntlid(ctrl));
	while (end_replaced(ctrl) != UNRELATED) {
		if (time_after(jiffies, deadline))
			return false;
		msleep(POLL_MS);
	}
	return true;
}

/*
 * As if it were an I/O queue: the hook lets these pass, and nvmet-tcp of 6.1 would wait
 * for all connections that end on this node, also for one whose disk does not answer,
 * or which waits for this one.
 */
static u16 install(struct nvmet_sq *sq)
{
	u16 status;

	layout_set_qid(sq, 1);
	status = layout_install_queue(sq);
	layout_set_qid(sq, 0);
	return status;
}

u16 reconnect_install(struct nvmet_sq *sq)
{
	u16 status = NVME_SC_CONNECT_CTRL_BUSY;
	int r;

	atomic_inc(&running);
	r = remember_route(sq);
	reconnect_untrack();
	if (hosts_is_evicted(layout_ctrl(sq)))
		status = NVME_SC_CONNECT_INVALID_HOST | NVMET_MPATH_EXT_DNR;
	else if (!r && wait_for_replaced(layout_ctrl(sq)))
		status = install(sq);
	if (atomic_dec_and_test(&running))
		wake_up_var(&running);
	return status;
}

void reconnect_exit(void)
{
	struct route *route;
	unsigned long cntlid;

	wait_var_event(&running, !atomic_read(&running));
	xa_for_each(&routes, cntlid, route)
		kfree(route);
	xa_destroy(&routes);
}
