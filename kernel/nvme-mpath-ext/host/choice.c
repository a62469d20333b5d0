// SPDX-License-Identifier: GPL-2.0-only

#include <linux/kernel.h>
#include <linux/limits.h>

#include "choice.h"

/* The higher priority wins. Among equals, the path that has been healthy longer wins. */
static bool mp_candidate_is_better(const struct mp_candidate *a, const struct mp_candidate *b)
{
	if (a->priority != b->priority)
		return a->priority > b->priority;
	return a->healthy_since < b->healthy_since;
}

static bool mp_candidate_is_due(const struct mp_candidate *c, const struct mp_situation *s)
{
	return c->not_before <= s->now;
}

static unsigned int mp_best_candidate(enum mp_state state, bool due_only,
				      const struct mp_situation *s, const struct mp_candidate *c)
{
	unsigned int i, best = MP_NO_PATH;

	for (i = 0; i < MP_MAX_PATHS; i++) {
		if (c[i].state != state || (due_only && !mp_candidate_is_due(&c[i], s)))
			continue;
		if (best == MP_NO_PATH || mp_candidate_is_better(&c[i], &c[best]))
			best = i;
	}
	return best;
}

/* Returns the earliest time at which a ready path may be tried. */
static u64 mp_earliest_due_time(const struct mp_candidate *c)
{
	u64 first = U64_MAX;
	unsigned int i;

	for (i = 0; i < MP_MAX_PATHS; i++)
		if (c[i].state == MP_READY)
			first = min(first, c[i].not_before);
	return first;
}

/*
 * The failover interval never excludes a path. If every ready path was tried recently, the head
 * waits until the first one is due.
 */
static void mp_choose_ready(const struct mp_situation *s, const struct mp_candidate *c,
			    struct mp_choice *choice)
{
	if (s->requested < MP_MAX_PATHS && c[s->requested].state == MP_READY)
		choice->path = s->requested;
	else
		choice->path = mp_best_candidate(MP_READY, true, s, c);
	if (choice->path == MP_NO_PATH)
		choice->again = mp_earliest_due_time(c);
}

/* Returns the earliest time for a failback to path @i. */
static u64 mp_failback_time(unsigned int i, const struct mp_situation *s,
			    const struct mp_candidate *c)
{
	return max(c[i].healthy_since + s->failback_delay, c[i].not_before);
}

/* Looks for a path with a higher priority than the active one. */
static void mp_choose_failback(const struct mp_situation *s, const struct mp_candidate *c,
			       unsigned int active, struct mp_choice *choice)
{
	unsigned int i, best = MP_NO_PATH;

	for (i = 0; i < MP_MAX_PATHS; i++) {
		if (c[i].state != MP_READY || c[i].priority <= c[active].priority)
			continue;
		if (mp_failback_time(i, s, c) > s->now)
			choice->again = min(choice->again, mp_failback_time(i, s, c));
		else if (best == MP_NO_PATH || mp_candidate_is_better(&c[i], &c[best]))
			best = i;
	}
	if (best == MP_NO_PATH)
		return;
	choice->path = best;
	choice->yields = active;
}

static void mp_choose_switchover(const struct mp_situation *s, const struct mp_candidate *c,
				 struct mp_choice *choice)
{
	unsigned int active = mp_best_candidate(MP_ACTIVE, false, s, c);

	if (s->requested < MP_MAX_PATHS && c[s->requested].state == MP_READY) {
		choice->path = s->requested;
		choice->yields = active;
	} else if (s->failback && active != MP_NO_PATH) {
		mp_choose_failback(s, c, active, choice);
	}
}

struct mp_choice mp_choose(const struct mp_situation *s, const struct mp_candidate *c)
{
	struct mp_choice choice = {
		.path = MP_NO_PATH, .yields = MP_NO_PATH, .again = U64_MAX,
	};

	/* A surviving active path confirms the fence of the lost path, and keeps serving I/O. */
	if (s->fence_pending)
		choice.path = mp_best_candidate(MP_ACTIVE, false, s, c);
	if (choice.path != MP_NO_PATH)
		return choice;
	if (s->fence_pending || s->policy == MP_ROUND_ROBIN)
		mp_choose_ready(s, c, &choice);
	else
		mp_choose_switchover(s, c, &choice);
	return choice;
}
