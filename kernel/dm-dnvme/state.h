/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The state machines of a gate and of a leg, as tables without side effects.
 * They must match the tables in Documentation/internals/write-ordering.rst.
 */
#ifndef DNVME_STATE_H
#define DNVME_STATE_H

#include <linux/types.h>

enum dnvme_state {
	DNVME_LIVE,
	DNVME_HELD,
	DNVME_FENCED,
	DNVME_NR_STATES
};

enum dnvme_event {
	DNVME_EV_FENCE,
	DNVME_EV_OPEN,
	DNVME_EV_HOLD,
	DNVME_EV_RELEASE,
	DNVME_EV_FAIL_HELD,
	DNVME_EV_FAIL_ALL,
	DNVME_EV_FAIL_NONE,
	DNVME_EV_DRAIN,
	DNVME_EV_PAUSE,
	DNVME_EV_UNPAUSE,
	DNVME_NR_EVENTS
};

/* Preconditions of a rule. */
#define DNVME_NEEDS_LEG		BIT(0)	/* else -ENXIO */
#define DNVME_NEEDS_NEW_EPOCH	BIT(1)	/* else -ESTALE */
#define DNVME_NEEDS_DRAINED	BIT(2)	/* else -EBUSY */
#define DNVME_NEEDS_NONE_HELD	BIT(3)	/* else -EBUSY */
#define DNVME_NEEDS_NO_SUSPEND	BIT(4)	/* else -EBUSY */
#define DNVME_NEEDS_NO_PAUSE	BIT(5)	/* else -EBUSY */
#define DNVME_NEEDS_PAUSE	BIT(6)	/* else -ETIMEDOUT */

/* Actions of a rule, in order of execution. */
#define DNVME_DOES_CLOSE	BIT(8)	/* stop admitting bios */
#define DNVME_DOES_RAISE	BIT(9)	/* adopt the new epoch */
#define DNVME_DOES_RELEASE	BIT(10)	/* submit the held bios, then admit */
#define DNVME_DOES_FAIL		BIT(11)	/* fail the held bios */
#define DNVME_DOES_FAIL_ALL	BIT(12)	/* fail instead of holding, until live */
#define DNVME_DOES_FAIL_NONE	BIT(13)	/* hold bios again */
#define DNVME_DOES_DRAIN	BIT(14)	/* wait for bios in flight, then reply */

#define DNVME_REASON_NO_PAUSE "the gate is not paused; I/O may have been admitted"

struct dnvme_rule {
	int error;		/* if refused: a negative errno */
	const char *reason;	/* if refused: the cause and the remedy */
	enum dnvme_state next;
	unsigned int flags;
};

const struct dnvme_rule *dnvme_rule(enum dnvme_state state, enum dnvme_event event);

char dnvme_state_letter(enum dnvme_state state);

/* Return true if a gate in @state passes new bios to its legs. */
bool dnvme_state_admits(enum dnvme_state state);

enum dnvme_leg_state {
	DNVME_LEG_LIVE,
	DNVME_LEG_HELD,
	DNVME_LEG_EXPIRED,	/* the lease has expired */
	DNVME_LEG_DEAD,
	DNVME_NR_LEG_STATES
};

enum dnvme_leg_event {
	DNVME_LEG_EV_HOLD,
	DNVME_LEG_EV_RELEASE,
	DNVME_LEG_EV_FAIL,
	DNVME_LEG_EV_ERROR,	/* a bio failed and is to be held */
	DNVME_LEG_EV_EXPIRE,	/* the lease has expired */
	DNVME_LEG_EV_RENEW,	/* the lease was renewed */
	DNVME_NR_LEG_EVENTS
};

enum dnvme_leg_state dnvme_leg_next(enum dnvme_leg_state state, enum dnvme_leg_event event);
char dnvme_leg_letter(enum dnvme_leg_state state);

/* How a new bio is treated, given the states of the target and of its leg. */
enum dnvme_disposition {
	DNVME_IS_ADMITTED,
	DNVME_IS_HELD,
	DNVME_IS_FAILED,
};

enum dnvme_disposition dnvme_disposition(enum dnvme_state state, enum dnvme_leg_state leg_state);

/*
 * Return true if bios held in @state may be submitted later, by a release or
 * after a push-back.
 */
bool dnvme_state_keeps_held(enum dnvme_state state);

#endif /* DNVME_STATE_H */
