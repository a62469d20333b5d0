// SPDX-License-Identifier: GPL-2.0-only

#include <linux/kernel.h>
#include <linux/ktime.h>

#include "activation.h"

static const char * const verdict_names[ACTIVATION_NR_VERDICTS] = {
	[ACTIVATION_ACKNOWLEDGED] = "acknowledged",
	[ACTIVATION_IN_PROGRESS] = "in progress",
	[ACTIVATION_NOT_NOW] = "not now",
	[ACTIVATION_REFUSED] = "refused",
	[ACTIVATION_STALE_EPOCH] = "stale epoch",
	[ACTIVATION_NO_ANSWER] = "no answer",
};

const char *mp_activation_verdict_name(enum activation_verdict verdict)
{
	return verdict_names[verdict];
}

/* The method "none" accepts every path and acknowledges without sending a command. */
static int mp_none_attach(struct activation_path *path)
{
	return 0;
}

static enum activation_verdict mp_none_activate(struct activation_path *path,
						const struct activation_request *request,
						struct activation_answer *answer)
{
	answer->sent_ns = ktime_get_ns();
	return ACTIVATION_ACKNOWLEDGED;
}

const struct activation_method activation_none = {
	.name = "none",
	.attach = mp_none_attach,
	.activate = mp_none_activate,
};
