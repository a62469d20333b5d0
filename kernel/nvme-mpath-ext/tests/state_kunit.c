// SPDX-License-Identifier: GPL-2.0-only
/*
 * An independent copy of the table in Documentation/internals/head-states.rst, with every
 * combination of state and event.
 */

#include <kunit/test.h>
#include <linux/kernel.h>

#include "../host/state.h"

#define CLOSE	MP_DOES_CLOSE
#define ADMIT	MP_DOES_ADMIT
#define CHOOSE	MP_DOES_CHOOSE
#define DRAIN	MP_DOES_DRAIN
#define UEVENT	MP_DOES_UEVENT

struct row {
	enum mp_event event;
	enum mp_state from;
	enum mp_state to;
	unsigned int does;
	bool refused;
};

#define REFUSED .refused = true

static const struct row rows[] = {
	{ MP_EV_JOIN, MP_OFF, MP_READY, CHOOSE | UEVENT },
	{ MP_EV_JOIN, MP_READY, MP_READY, REFUSED },
	{ MP_EV_JOIN, MP_ASKED, MP_ASKED, REFUSED },
	{ MP_EV_JOIN, MP_ACTIVE, MP_ACTIVE, REFUSED },
	{ MP_EV_JOIN, MP_FAILED, MP_FAILED, REFUSED },
	{ MP_EV_JOIN, MP_GONE, MP_GONE, REFUSED },

	{ MP_EV_ASK, MP_OFF, MP_OFF, REFUSED },
	{ MP_EV_ASK, MP_READY, MP_ASKED },
	{ MP_EV_ASK, MP_ASKED, MP_ASKED, REFUSED },
	{ MP_EV_ASK, MP_ACTIVE, MP_ACTIVE },
	{ MP_EV_ASK, MP_FAILED, MP_FAILED, REFUSED },
	{ MP_EV_ASK, MP_GONE, MP_GONE, REFUSED },

	{ MP_EV_YIELD, MP_OFF, MP_OFF, REFUSED },
	{ MP_EV_YIELD, MP_READY, MP_READY, REFUSED },
	{ MP_EV_YIELD, MP_ASKED, MP_ASKED, REFUSED },
	{ MP_EV_YIELD, MP_ACTIVE, MP_READY, CLOSE | CHOOSE | UEVENT },
	{ MP_EV_YIELD, MP_FAILED, MP_FAILED, REFUSED },
	{ MP_EV_YIELD, MP_GONE, MP_GONE, REFUSED },

	/* A late acknowledgment changes nothing. */
	{ MP_EV_ACKNOWLEDGED, MP_OFF, MP_OFF },
	{ MP_EV_ACKNOWLEDGED, MP_READY, MP_READY },
	{ MP_EV_ACKNOWLEDGED, MP_ASKED, MP_ACTIVE, ADMIT | UEVENT },
	{ MP_EV_ACKNOWLEDGED, MP_ACTIVE, MP_ACTIVE, ADMIT },
	{ MP_EV_ACKNOWLEDGED, MP_FAILED, MP_FAILED },
	{ MP_EV_ACKNOWLEDGED, MP_GONE, MP_GONE },

	{ MP_EV_UNWILLING, MP_OFF, MP_OFF },
	{ MP_EV_UNWILLING, MP_READY, MP_READY },
	{ MP_EV_UNWILLING, MP_ASKED, MP_READY, CHOOSE | UEVENT },
	{ MP_EV_UNWILLING, MP_ACTIVE, MP_READY, CLOSE | CHOOSE | UEVENT },
	{ MP_EV_UNWILLING, MP_FAILED, MP_FAILED },
	{ MP_EV_UNWILLING, MP_GONE, MP_GONE },

	{ MP_EV_ERROR, MP_OFF, MP_OFF },
	{ MP_EV_ERROR, MP_READY, MP_FAILED, CHOOSE | UEVENT },
	{ MP_EV_ERROR, MP_ASKED, MP_FAILED, CHOOSE | UEVENT },
	{ MP_EV_ERROR, MP_ACTIVE, MP_FAILED, CLOSE | CHOOSE | UEVENT },
	{ MP_EV_ERROR, MP_FAILED, MP_FAILED },
	{ MP_EV_ERROR, MP_GONE, MP_GONE },

	{ MP_EV_HEALTHY, MP_OFF, MP_OFF },
	{ MP_EV_HEALTHY, MP_READY, MP_READY },
	{ MP_EV_HEALTHY, MP_ASKED, MP_ASKED },
	{ MP_EV_HEALTHY, MP_ACTIVE, MP_ACTIVE },
	{ MP_EV_HEALTHY, MP_FAILED, MP_READY, CHOOSE | UEVENT },
	{ MP_EV_HEALTHY, MP_GONE, MP_GONE },

	{ MP_EV_REMOVE, MP_OFF, MP_OFF },
	{ MP_EV_REMOVE, MP_READY, MP_GONE, DRAIN | UEVENT },
	{ MP_EV_REMOVE, MP_ASKED, MP_GONE, CHOOSE | DRAIN | UEVENT },
	{ MP_EV_REMOVE, MP_ACTIVE, MP_GONE, CLOSE | CHOOSE | DRAIN | UEVENT },
	{ MP_EV_REMOVE, MP_FAILED, MP_GONE, DRAIN | UEVENT },
	{ MP_EV_REMOVE, MP_GONE, MP_GONE },

	{ MP_EV_CLOSED, MP_OFF, MP_OFF },
	{ MP_EV_CLOSED, MP_READY, MP_READY },
	{ MP_EV_CLOSED, MP_ASKED, MP_ASKED },
	{ MP_EV_CLOSED, MP_ACTIVE, MP_ACTIVE },
	{ MP_EV_CLOSED, MP_FAILED, MP_FAILED },
	{ MP_EV_CLOSED, MP_GONE, MP_OFF, UEVENT },
};

static void mp_test_row_name(const struct row *row, char *name)
{
	static const char * const events[MP_NR_EVENTS] = {
		[MP_EV_JOIN] = "join",
		[MP_EV_ASK] = "ask",
		[MP_EV_YIELD] = "yield",
		[MP_EV_ACKNOWLEDGED] = "acknowledged",
		[MP_EV_UNWILLING] = "unwilling",
		[MP_EV_ERROR] = "error",
		[MP_EV_HEALTHY] = "healthy",
		[MP_EV_REMOVE] = "remove",
		[MP_EV_CLOSED] = "closed",
	};

	snprintf(name, KUNIT_PARAM_DESC_SIZE, "%s while %s", events[row->event],
		 mp_state_name(row->from));
}

KUNIT_ARRAY_PARAM(row, rows, mp_test_row_name);

static void mp_test_path_follows_its_table(struct kunit *test)
{
	const struct row *row = test->param_value;
	const struct mp_rule *rule = mp_rule(row->from, row->event);

	KUNIT_EXPECT_EQ(test, rule->refused, row->refused);
	KUNIT_EXPECT_EQ(test, rule->next, row->to);
	KUNIT_EXPECT_EQ(test, rule->does, row->does);
}

static void mp_test_every_state_and_event_once(struct kunit *test)
{
	unsigned int seen[MP_NR_STATES][MP_NR_EVENTS] = { };
	unsigned int i, state, event;

	for (i = 0; i < ARRAY_SIZE(rows); i++)
		seen[rows[i].from][rows[i].event]++;
	for (state = 0; state < MP_NR_STATES; state++)
		for (event = 0; event < MP_NR_EVENTS; event++)
			KUNIT_EXPECT_EQ_MSG(test, seen[state][event], 1, "state %u, event %u",
					    state, event);
}

/* Only an acknowledgment makes a path active, and leaving that state always stops its I/O. */
static void mp_test_only_acknowledged_paths_admit(struct kunit *test)
{
	const struct mp_rule *rule;
	unsigned int state, event;

	for (state = 0; state < MP_NR_STATES; state++) {
		for (event = 0; event < MP_NR_EVENTS; event++) {
			rule = mp_rule(state, event);
			if (rule->next == MP_ACTIVE && state != MP_ACTIVE)
				KUNIT_EXPECT_EQ(test, event, MP_EV_ACKNOWLEDGED);
			KUNIT_EXPECT_EQ(test, !!(rule->does & CLOSE),
					state == MP_ACTIVE && rule->next != MP_ACTIVE);
		}
	}
}

static void mp_test_state_names(struct kunit *test)
{
	KUNIT_EXPECT_STREQ(test, mp_state_name(MP_OFF), "off");
	KUNIT_EXPECT_STREQ(test, mp_state_name(MP_READY), "ready");
	KUNIT_EXPECT_STREQ(test, mp_state_name(MP_ASKED), "asked");
	KUNIT_EXPECT_STREQ(test, mp_state_name(MP_ACTIVE), "active");
	KUNIT_EXPECT_STREQ(test, mp_state_name(MP_FAILED), "failed");
	KUNIT_EXPECT_STREQ(test, mp_state_name(MP_GONE), "gone");
}

static struct kunit_case cases[] = {
	KUNIT_CASE_PARAM(mp_test_path_follows_its_table, row_gen_params),
	KUNIT_CASE(mp_test_every_state_and_event_once),
	KUNIT_CASE(mp_test_only_acknowledged_paths_admit),
	KUNIT_CASE(mp_test_state_names),
	{ }
};

static struct kunit_suite suite = {
	.name = "nvme-mpath-ext-state",
	.test_cases = cases,
};

kunit_test_suite(suite);
