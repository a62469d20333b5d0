/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The offsets of some fields in private structures of nvmet. They are the same in Debian's 6.1
 * and 6.12 kernels. Do not use the accessors before nvmet_mp_layout_check() has succeeded.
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

/* Exported by nvmet.ko. */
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
/* The debug kernel of the tests has larger locks. */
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
 * Compares the offsets with the BTF of the running kernel. Returns 0, or logs the reason and
 * returns -EINVAL if an offset differs or no BTF is available. May sleep.
 */
int nvmet_mp_layout_check(void);

/* Byte offsets in struct nvmet_subsys. Set by nvmet_mp_layout_check() before arming. */
extern int layout_subsys_group;
extern int layout_subsys_model;

static inline void *nvmet_mp_pointer_at(const void *object, unsigned int offset)
{
	return *(void * const *)(object + offset);
}

static inline const struct nvme_command *nvmet_mp_req_cmd(const struct nvmet_req *req)
{
	return nvmet_mp_pointer_at(req, NVMET_REQ_CMD);
}

static inline struct nvme_completion *nvmet_mp_req_cqe(const struct nvmet_req *req)
{
	return nvmet_mp_pointer_at(req, NVMET_REQ_CQE);
}

static inline const struct nvmet_sq *nvmet_mp_req_sq(const struct nvmet_req *req)
{
	return nvmet_mp_pointer_at(req, NVMET_REQ_SQ);
}

/* Returns NULL if the queue is not connected yet. */
static inline struct nvmet_ctrl *nvmet_mp_sq_ctrl(const struct nvmet_sq *sq)
{
	return nvmet_mp_pointer_at(sq, NVMET_SQ_CTRL);
}

static inline u16 nvmet_mp_sq_qid(const struct nvmet_sq *sq)
{
	return *(const u16 *)((const void *)sq + NVMET_SQ_QID);
}

static inline void nvmet_mp_sq_set_qid(struct nvmet_sq *sq, u16 qid)
{
	*(u16 *)((void *)sq + NVMET_SQ_QID) = qid;
}

/* Valid only for a TCP queue. */
static inline struct socket *nvmet_mp_sq_socket(const struct nvmet_sq *sq)
{
	return nvmet_mp_pointer_at((const void *)sq - NVMET_TCP_QUEUE_SQ, NVMET_TCP_QUEUE_SOCK);
}

/* Returns an NVMF_TRTYPE_* value. */
static inline unsigned int nvmet_mp_req_transport(const struct nvmet_req *req)
{
	return *(const unsigned int *)(nvmet_mp_pointer_at(req, NVMET_REQ_OPS) + NVMET_OPS_TYPE);
}

static inline u16 nvmet_mp_cntlid(const struct nvmet_ctrl *ctrl)
{
	return *(const u16 *)((const void *)ctrl + NVMET_CTRL_CNTLID);
}

static inline const char *nvmet_mp_hostnqn(const struct nvmet_ctrl *ctrl)
{
	return (const char *)ctrl + NVMET_CTRL_HOSTNQN;
}

static inline void *nvmet_mp_subsys(const struct nvmet_ctrl *ctrl)
{
	return nvmet_mp_pointer_at(ctrl, NVMET_CTRL_SUBSYS);
}

static inline const char *nvmet_mp_subsysnqn(const struct nvmet_ctrl *ctrl)
{
	return nvmet_mp_pointer_at(nvmet_mp_subsys(ctrl), NVMET_SUBSYS_SUBSYSNQN);
}

static inline void *nvmet_mp_subsys_of(struct config_item *item)
{
	return (void *)to_config_group(item) - layout_subsys_group;
}

static inline const char *nvmet_mp_model(const void *subsys)
{
	return nvmet_mp_pointer_at(subsys, layout_subsys_model);
}

/* This mutex protects the subsystem's list of controllers, which is ordered oldest first. */
static inline struct mutex *nvmet_mp_ctrls_lock(const struct nvmet_ctrl *ctrl)
{
	return nvmet_mp_subsys(ctrl) + NVMET_SUBSYS_LOCK;
}

static inline struct list_head *nvmet_mp_ctrls(const struct nvmet_ctrl *ctrl)
{
	return nvmet_mp_subsys(ctrl) + NVMET_SUBSYS_CTRLS;
}

static inline struct nvmet_ctrl *nvmet_mp_ctrl_at(struct list_head *entry)
{
	return (void *)entry - NVMET_CTRL_SUBSYS_ENTRY;
}

/* Calls the transport's install_queue operation for a connected queue. */
static inline u16 nvmet_mp_install_queue(struct nvmet_sq *sq)
{
	const void *ops = nvmet_mp_pointer_at(nvmet_mp_sq_ctrl(sq), NVMET_CTRL_OPS);
	u16 (*install)(struct nvmet_sq *sq);

	install = nvmet_mp_pointer_at(ops, NVMET_OPS_INSTALL_QUEUE);
	return install(sq);
}

static inline void nvmet_mp_execute(struct nvmet_req *req)
{
	void (*execute)(struct nvmet_req *req);

	execute = nvmet_mp_pointer_at(req, NVMET_REQ_EXECUTE);
	execute(req);
}

static inline void nvmet_mp_set_execute(struct nvmet_req *req, void (*execute)(struct nvmet_req *))
{
	*(void (**)(struct nvmet_req *))((void *)req + NVMET_REQ_EXECUTE) = execute;
}

#endif /* NVMET_MPATH_EXT_LAYOUT_H */
