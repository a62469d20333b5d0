/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The wire format of the NVMe admin command Set Namespace Active.
 *
 * See Documentation/internals/set-namespace-active.rst.
 */
#ifndef _UAPI_LINUX_NVME_MPATH_EXT_H
#define _UAPI_LINUX_NVME_MPATH_EXT_H

/* The default opcode. Initiator and target can be set to another vendor specific opcode. */
#define NVME_MPATH_EXT_OPCODE		0xfe

/*
 * Command Dword 10, bits 3:0: the action. The other bits are reserved.
 */
#define NVME_MPATH_EXT_ACTION_MASK	0x0000000f
#define NVME_MPATH_EXT_QUERY		0x0
#define NVME_MPATH_EXT_ACTIVATE		0x1
#define NVME_MPATH_EXT_FENCE_PEER	0x2

/*
 * Command Dword 11: flags for ACTIVATE. The other bits are reserved. For other actions, all
 * bits are reserved.
 */
#define NVME_MPATH_EXT_PLANNED		0x00000001	/* the current owner is healthy */

/*
 * Command Dwords 12 (low) and 13 (high): the last epoch known to the initiator, or 0. Command
 * Dwords 14 and 15 are reserved.
 *
 * Completion Dword 0:
 *
 *	 3:0	state of the namespace on this controller
 *	11:4	suggested retry delay in units of 100 ms, or 0 for none
 *	31:12	reserved
 *
 * Completion Dword 1: the low 32 bits of the current epoch.
 */
#define NVME_MPATH_EXT_STATE_MASK	0x0000000f
#define NVME_MPATH_EXT_STATE_UNKNOWN	0x0
#define NVME_MPATH_EXT_STATE_STANDBY	0x1
#define NVME_MPATH_EXT_STATE_ACTIVATING	0x2
#define NVME_MPATH_EXT_STATE_ACTIVE	0x3
#define NVME_MPATH_EXT_STATE_FENCED	0x4
#define NVME_MPATH_EXT_RETRY_SHIFT	4
#define NVME_MPATH_EXT_RETRY_MAX	0xff

/*
 * Status Code Type 7h (vendor specific) and Status Code, as in bits 10:0 of the
 * status field.
 */
#define NVME_MPATH_EXT_SC_IN_PROGRESS	0x780	/* retry */
#define NVME_MPATH_EXT_SC_REFUSED	0x781	/* this controller refuses */
#define NVME_MPATH_EXT_SC_STALE_EPOCH	0x782	/* the initiator's epoch is stale */
#define NVME_MPATH_EXT_SC_NO_AGENT	0x783	/* the target has no agent; retry */
#define NVME_MPATH_EXT_SC_NOT_FENCED	0x784	/* the peer could not be fenced */

#endif /* _UAPI_LINUX_NVME_MPATH_EXT_H */
