/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * What the module knows of nvmet's private structures: where some of their
 * fields are. The same on Debian's 6.1 and 6.12 kernels. Nothing here is used
 * before the layout of the running kernel has been found to be the same.
 */
#ifndef NVMET_MPATH_EXT_LAYOUT_H
#define NVMET_MPATH_EXT_LAYOUT_H

#include <linux/configfs.h>
#include <linux/nvme.h>
#include <linux/types.h>

#include "../../compat/nvmet.h"

struct list_head;
struct mutex;
struct nvmet_ctrl;
struct nvmet_req;
struct nvmet_sq;
struct socket;
struct workqueue_struct;

/* Of nvmet.ko. */
extern struct workqueue_struct *nvmet_wq;
bool nvmet_check_transfer_len(struct nvmet_req *req, size_t len);
void nvmet_req_complete(struct nvmet_req *req, u16 status);
void nvmet_ctrl_fatal_error(struct nvmet_ctrl *ctrl);

#define NVMET_REQ_CMD		0
#define NVMET_REQ_CQE		8
#define NVMET_REQ_SQ		16
#define NVMET_OPS_TYPE		8
#define NVMET_SQ_CTRL		0
#define NVMET_SQ_QID		24
#define NVMET_CTRL_SUBSYS	0
#define NVMET_SUBSYS_LOCK	8
#define NVMET_TCP_QUEUE_SOCK	0
#ifdef CONFIG_PROVE_LOCKING
/* The kernel that the tests find bugs with: its locks are larger. */
#define NVMET_REQ_EXECUTE	424
#define NVMET_REQ_OPS		432
#define NVMET_CTRL_CNTLID	200
#define NVMET_CTRL_SUBSYS_ENTRY	360
#define NVMET_CTRL_OPS		624
#define NVMET_CTRL_HOSTNQN	900
#define NVMET_SUBSYS_CTRLS	256
#define NVMET_SUBSYS_SUBSYSNQN	328
#define NVMET_TCP_QUEUE_SQ	104
#else
#define NVMET_REQ_EXECUTE	392
#define NVMET_REQ_OPS		400
#define NVMET_CTRL_CNTLID	88
#define NVMET_CTRL_SUBSYS_ENTRY	208
#define NVMET_CTRL_OPS		352
#define NVMET_CTRL_HOSTNQN	628
#define NVMET_SUBSYS_CTRLS	80
#define NVMET_SUBSYS_SUBSYSNQN	152
#define NVMET_TCP_QUEUE_SQ	64
#endif

/*
 * Compares these with the type information of the running kernel. Returns 0, or -EINVAL if
 * one differs or nothing is known; the log says which. May sleep.
 */
int layout_check(void);

/* Byte offsets in struct nvmet_subsys of the running kernel; set by layout_check(). */
extern int layout_subsys_group;
extern int layout_subsys_model;

static inline void *layout_pointer(const void *object, unsigned int offset)
{
	return *(void * const *)(object + offset);
}

static inline const struct nvme_command *layout_cmd(const struct nvmet_req *req)
{
	return layout_pointer(req, NVMET_REQ_CMD);
}

static inline struct nvme_completion *layout_cqe(const struct nvmet_req *req)
{
	return layout_pointer(req, NVMET_REQ_CQE);
}

static inline const struct nvmet_sq *layout_sq(const struct nvmet_req *req)
{
	return layout_pointer(req, NVMET_REQ_SQ);
}

/* NULL: the queue is not connected yet. */
static inline struct nvmet_ctrl *layout_ctrl(const struct nvmet_sq *sq)
{
	return layout_pointer(sq, NVMET_SQ_CTRL);
}

static inline u16 layout_qid(const struct nvmet_sq *sq)
{
	return *(const u16 *)((const void *)sq + NVMET_SQ_QID);
}

static inline void layout_set_qid(struct nvmet_sq *sq, u16 qid)
{
	*(u16 *)((void *)sq + NVMET_SQ_QID) = qid;
}

/* Of a queue over TCP. */
static inline struct socket *layout_socket(const struct nvmet_sq *sq)
{
	return layout_pointer((const void *)sq - NVMET_TCP_QUEUE_SQ, NVMET_TCP_QUEUE_SOCK);
}

/* NVMF_TRTYPE_* */
static inline unsigned int layout_transport(const struct nvmet_req *req)
{
	return *(const unsigned int *)(layout_pointer(req, NVMET_REQ_OPS) + NVMET_OPS_TYPE);
}

static inline u16 layout_cntlid(const struct nvmet_ctrl *ctrl)
{
	return *(const u16 *)((const void *)ctrl + NVMET_CTRL_CNTLID);
}

static inline const char *layout_hostnqn(const struct nvmet_ctrl *ctrl)
{
	return (const char *)ctrl + NVMET_CTRL_HOSTNQN;
}

static inline void *layout_subsys(const struct nvmet_ctrl *ctrl)
{
	return layout_pointer(ctrl, NVMET_CTRL_SUBSYS);
}

static inline const char *layout_subsysnqn(const struct nvmet_ctrl *ctrl)
{
	return layout_pointer(layout_subsys(ctrl), NVMET_SUBSYS_SUBSYSNQN);
}

static inline void *layout_subsys_of(struct config_item *item)
{
	return (void *)to_config_group(item) - layout_subsys_group;
}

static inline const char *layout_model(const void *subsys)
{
	return layout_pointer(subsys, layout_subsys_model);
}

/* Guards the list of the subsystem's controllers, which is in the order in which they came. */
static inline struct mutex *layout_ctrls_lock(const struct nvmet_ctrl *ctrl)
{
	return layout_subsys(ctrl) + NVMET_SUBSYS_LOCK;
}

static inline struct list_head *layout_ctrls(const struct nvmet_ctrl *ctrl)
{
	return layout_subsys(ctrl) + NVMET_SUBSYS_CTRLS;
}

static inline struct nvmet_ctrl *layout_ctrl_at(struct list_head *entry)
{
	return (void *)entry - NVMET_CTRL_SUBSYS_ENTRY;
}

/* What the transport does for a queue that is connected. */
static inline u16 layout_install_queue(struct nvmet_sq *sq)
{
	const void *ops = layout_pointer(layout_ctrl(sq), NVMET_CTRL_OPS);
	u16 (*install)(struct nvmet_sq *sq);

	install = layout_pointer(ops, NVMET_OPS_INSTALL_QUEUE);
	return install(sq);
}

static inline void layout_execute(struct nvmet_req *req)
{
	void (*execute)(struct nvmet_req *req);

	execute = layout_pointer(req, NVMET_REQ_EXECUTE);
	execute(req);
}

static inline void layout_set_execute(struct nvmet_req *req, void (*execute)(struct nvmet_req *))
{
	*(void (**)(struct nvmet_req *))((void *)req + NVMET_REQ_EXECUTE) = execute;
}

#endif /* NVMET_MPATH_EXT_LAYOUT_H */
