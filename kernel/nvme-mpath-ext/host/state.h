/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The state machine of a path, as a constant table. It implements the table in
 * Documentation/internals/head-states.rst.
 */
#ifndef NVME_MPATH_EXT_STATE_H
#define NVME_MPATH_EXT_STATE_H

#include <linux/bits.h>
#include <linux/types.h>

enum mp_state {
	MP_OFF,		/* no device */
	MP_READY,	/* healthy, but receives no I/O */
	MP_ASKED,	/* activation in progress */
	MP_ACTIVE,	/* activation acknowledged; receives I/O */
	MP_FAILED,	/* had an error and has not recovered yet */
	MP_GONE,	/* removed; closed when no I/O is in flight */
	MP_NR_STATES
};

enum mp_event {
	/* Requests, which a state may refuse. */
	MP_EV_JOIN,		/* the device was opened and validated */
	MP_EV_ASK,		/* the path was selected for activation */
	MP_EV_YIELD,		/* another path is to take over */
	/* Notifications, which every state accepts. */
	MP_EV_ACKNOWLEDGED,
	MP_EV_UNWILLING,	/* the target replied without an acknowledgment */
	MP_EV_ERROR,		/* an I/O, a probe or an activation failed */
	MP_EV_HEALTHY,		/* a probe succeeded */
	MP_EV_REMOVE,		/* the path was disabled, or its device was removed */
	MP_EV_CLOSED,		/* the path has drained and its device is closed */
	MP_NR_EVENTS
};

/* The actions of a rule. */
#define MP_DOES_CLOSE	BIT(0)	/* stop admitting I/O; a fence is now pending */
#define MP_DOES_ADMIT	BIT(1)	/* admit I/O; queued I/O may be sent */
#define MP_DOES_CHOOSE	BIT(2)	/* run path selection again */
#define MP_DOES_DRAIN	BIT(3)	/* close the device when no I/O is in flight */
#define MP_DOES_UEVENT	BIT(4)	/* send a uevent */

struct mp_rule {
	bool refused;
	enum mp_state next;
	unsigned int does;
};

const struct mp_rule *mp_rule(enum mp_state state, enum mp_event event);

/* Returns the name that configfs shows. */
const char *mp_state_name(enum mp_state state);

#endif /* NVME_MPATH_EXT_STATE_H */
