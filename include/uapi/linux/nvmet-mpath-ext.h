/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The character device of nvmet-mpath-ext, which hands each command Set
 * Namespace Active that a target receives to one reader, and takes its answer.
 *
 * All records begin with their version and size; both must be those below.
 * Numbers are in the machine's byte order, reserved fields zero.
 */
#ifndef _UAPI_LINUX_NVMET_MPATH_EXT_H
#define _UAPI_LINUX_NVMET_MPATH_EXT_H

#include <linux/types.h>

#define NVMET_MPATH_EXT_DEVICE		"nvmet-mpath-ext"
#define NVMET_MPATH_EXT_VERSION		1
#define NVMET_MPATH_EXT_NQN_LEN		224

/* The module acts only on subsystems with this attr_model. */
#define NVMET_MPATH_EXT_MODEL		"dnvme"

/*
 * A second device with a text interface lists and evicts hosts; see
 * Documentation/admin-guide/nvme-mpath-ext.rst.
 */
#define NVMET_MPATH_EXT_HOSTS_DEVICE		"nvmet-mpath-ext-hosts"
#define NVMET_MPATH_EXT_HOSTS_EVICT		"evict"
#define NVMET_MPATH_EXT_HOSTS_SCANNED		"scanned"
#define NVMET_MPATH_EXT_HOSTS_DISCONNECT	"disconnect"

/**
 * struct nvmet_mpath_ext_head - the beginning of each record
 * @version: NVMET_MPATH_EXT_VERSION
 * @size: size of the whole record in bytes
 */
struct nvmet_mpath_ext_head {
	__u32 version;
	__u32 size;
};

/**
 * struct nvmet_mpath_ext_command - what read(2) returns, one for each call
 * @head: version and size
 * @id: names the command in the answer; never used twice
 * @epoch: the epoch that the initiator knows, or 0
 * @nsid: namespace, as the initiator gave it: it may not exist
 * @flags: NVME_MPATH_EXT_PLANNED
 * @cntlid: controller that received the command
 * @action: NVME_MPATH_EXT_QUERY, _ACTIVATE or _FENCE_PEER
 * @reserved: zero
 * @subsysnqn: NQN of the subsystem, ends with a zero byte
 * @hostnqn: NQN of the host, ends with a zero byte
 */
struct nvmet_mpath_ext_command {
	struct nvmet_mpath_ext_head head;
	__u64 id;
	__u64 epoch;
	__u32 nsid;
	__u32 flags;
	__u16 cntlid;
	__u8 action;
	__u8 reserved[5];
	char subsysnqn[NVMET_MPATH_EXT_NQN_LEN];
	char hostnqn[NVMET_MPATH_EXT_NQN_LEN];
};

/**
 * struct nvmet_mpath_ext_answer - what write(2) takes, one for each call
 * @head: version and size
 * @id: of the command
 * @epoch: the epoch in force; its low half goes to the initiator
 * @status: 0, or bits 10:0 of the status field; NVMET_MPATH_EXT_DNR may be added
 * @state: NVME_MPATH_EXT_STATE_*
 * @retry_100ms: when to ask again, in units of 100 ms; 0: no advice
 * @reserved: zero
 *
 * write(2) fails with ENOENT if the command has been answered meanwhile, for
 * instance because its time was over, and with EINVAL if a field is out of its
 * range; nothing has changed then.
 */
struct nvmet_mpath_ext_answer {
	struct nvmet_mpath_ext_head head;
	__u64 id;
	__u64 epoch;
	__u16 status;
	__u8 state;
	__u8 retry_100ms;
	__u8 reserved[4];
};

#define NVMET_MPATH_EXT_STATUS_MASK	0x07ff
#define NVMET_MPATH_EXT_DNR		0x4000	/* do not retry */

#endif /* _UAPI_LINUX_NVMET_MPATH_EXT_H */
