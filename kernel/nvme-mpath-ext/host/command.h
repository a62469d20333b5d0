/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Encodes Set Namespace Active and decodes its completion, as specified in
 * Documentation/internals/set-namespace-active.rst. These functions have no side effects.
 */
#ifndef NVME_MPATH_EXT_COMMAND_H
#define NVME_MPATH_EXT_COMMAND_H

#include <linux/blk_types.h>
#include <linux/nvme.h>
#include <linux/nvme-mpath-ext.h>
#include <linux/types.h>

/* Status Code and Status Code Type within the status field. */
#define SNA_CODE_MASK	0x07ff

/**
 * struct sna_request - the parameters of a command
 * @epoch: last epoch known to the initiator, or 0
 * @nsid: namespace ID
 * @flags: NVME_MPATH_EXT_PLANNED or 0
 * @opcode: vendor specific opcode, NVME_MPATH_EXT_OPCODE by default
 * @action: NVME_MPATH_EXT_QUERY, _ACTIVATE or _FENCE_PEER
 */
struct sna_request {
	u64 epoch;
	u32 nsid;
	u32 flags;
	u8 opcode;
	u8 action;
};

/* The outcome of a command. Only SNA_DONE gives the initiator any guarantee. */
enum sna_verdict {
	SNA_DONE,		/* for ACTIVATE: the previous owner is fenced, this path serves */
	SNA_IN_PROGRESS,	/* retry */
	SNA_NO_AGENT,		/* the target has no agent now; retry or use another path */
	SNA_REFUSED,		/* this controller refuses the request */
	SNA_STALE_EPOCH,	/* the owner has changed since the given epoch */
	SNA_NOT_FENCED,		/* a device that stores the data did not confirm the fence */
	SNA_UNKNOWN,		/* the target does not support the command */
	SNA_INVALID,		/* the target rejects a field of the command */
	SNA_PATH_ERROR,		/* no reply: path failure or timeout */
	SNA_ERROR,		/* any other error status from the target */
	SNA_GARBAGE,		/* the reply violates the specification */
	SNA_NR_VERDICTS,
};

/**
 * struct sna_reply - a decoded completion
 * @verdict: the outcome; fields that it does not define are 0
 * @status: bits 14:0 of the status field
 * @state: NVME_MPATH_EXT_STATE_*
 * @retry_ms: suggested retry delay, or 0
 * @epoch_low: low 32 bits of the current epoch
 */
struct sna_reply {
	enum sna_verdict verdict;
	u16 status;
	u8 state;
	unsigned int retry_ms;
	u32 epoch_low;
};

void mp_sna_encode(const struct sna_request *request, struct nvme_command *cmd);

/*
 * @outcome comes from the block layer, @status and @result from the NVMe driver. Both must
 * report success, so a status that was read at a wrong offset cannot fake an acknowledgment.
 */
void mp_sna_decode(const struct sna_request *request, blk_status_t outcome, u16 status, u64 result,
		   struct sna_reply *reply);

const char *mp_sna_verdict_name(enum sna_verdict verdict);

/*
 * Extends @low, the low 32 bits of an epoch from a reply, to 64 bits. The result is never less
 * than @known. A @low of 0 carries no information.
 */
u64 mp_sna_epoch(u64 known, u32 low);

#endif /* NVME_MPATH_EXT_COMMAND_H */
