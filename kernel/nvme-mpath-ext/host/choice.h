/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Path selection: the path for the next I/O, and the path to activate next. These functions
 * have no side effects and work on a snapshot that the caller owns.
 */
#ifndef NVME_MPATH_EXT_CHOICE_H
#define NVME_MPATH_EXT_CHOICE_H

#include <linux/bitops.h>
#include <linux/types.h>

#include "state.h"

#define MP_MAX_PATHS 32
#define MP_NO_PATH MP_MAX_PATHS

enum mp_policy {
	MP_ACTIVE_STANDBY,
	MP_ROUND_ROBIN,
	MP_NR_POLICIES
};

struct mp_candidate {
	enum mp_state state;
	unsigned int priority;
	u64 healthy_since;		/* in ns */
	u64 not_before;		/* in ns; earliest time of the next activation attempt */
};

struct mp_situation {
	enum mp_policy policy;
	bool fence_pending;		/* queued I/O waits for an acknowledgment */
	unsigned int requested;	/* slot that the user selected, or MP_NO_PATH */
	bool failback;		/* automatic failback is allowed */
	u64 failback_delay;	/* in ns */
	u64 now;
};

struct mp_choice {
	unsigned int path;	/* slot to activate, or MP_NO_PATH */
	unsigned int yields;	/* slot to deactivate first, or MP_NO_PATH */
	u64 again;		/* time of the next evaluation; U64_MAX: at the next event */
};

/* @candidate is an array of MP_MAX_PATHS entries. Empty slots have the state MP_OFF. */
struct mp_choice mp_choose(const struct mp_situation *situation,
			   const struct mp_candidate *candidate);

/* Returns the next slot in @active after @last, wrapping around. @active must not be 0. */
static inline unsigned int mp_next_in_turn(u32 active, unsigned int last)
{
	u32 later = active & ~((2u << last) - 1);

	return __ffs(later ? later : active);
}

#endif /* NVME_MPATH_EXT_CHOICE_H */
