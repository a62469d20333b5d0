// SPDX-License-Identifier: GPL-2.0-only
/*
 * Tests for path selection: the path to activate next, and the round-robin order.
 */

#include <kunit/test.h>
#include <linux/kernel.h>
#include <linux/prandom.h>
#include <linux/string.h>

#include "../host/choice.h"

#define NOW 1000000
#define ROUNDS 20000

struct fixture {
	struct mp_situation situation;
	struct mp_candidate candidate[MP_MAX_PATHS];
};

/*
 * A fence is pending, with no user request and no failback. Paths 0 and 1 are ready, and path 0
 * has the higher priority.
 */
static struct fixture mp_test_two_ready(void)
{
	struct fixture fixture = {
		.situation = {
			.policy = MP_ACTIVE_STANDBY,
			.fence_pending = true,
			.requested = MP_NO_PATH,
			.now = NOW,
		},
		.candidate = {
			[0] = { .state = MP_READY, .priority = 10, .healthy_since = 500 },
			[1] = { .state = MP_READY, .priority = 5, .healthy_since = 100 },
		},
	};

	return fixture;
}

/* Path 0 is active, and no fence is pending. */
static struct fixture mp_test_one_active(void)
{
	struct fixture fixture = mp_test_two_ready();

	fixture.situation.fence_pending = false;
	fixture.candidate[0].state = MP_ACTIVE;
	return fixture;
}

static void mp_test_expect(struct kunit *test, const struct fixture *fixture, unsigned int path,
			   unsigned int yields, u64 again)
{
	struct mp_choice choice = mp_choose(&fixture->situation, fixture->candidate);

	KUNIT_EXPECT_EQ(test, choice.path, path);
	KUNIT_EXPECT_EQ(test, choice.yields, yields);
	KUNIT_EXPECT_EQ(test, choice.again, again);
}

static void mp_test_highest_priority(struct kunit *test)
{
	struct fixture fixture = mp_test_two_ready();

	mp_test_expect(test, &fixture, 0, MP_NO_PATH, U64_MAX);
	fixture.candidate[1].priority = 11;
	mp_test_expect(test, &fixture, 1, MP_NO_PATH, U64_MAX);
}

static void mp_test_longest_healthy_wins_tie(struct kunit *test)
{
	struct fixture fixture = mp_test_two_ready();

	fixture.candidate[1].priority = 10;
	mp_test_expect(test, &fixture, 1, MP_NO_PATH, U64_MAX);
}

static void mp_test_only_ready_paths(struct kunit *test)
{
	static const enum mp_state others[] = { MP_OFF, MP_ASKED, MP_FAILED, MP_GONE };
	struct fixture fixture = mp_test_two_ready();
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(others); i++) {
		fixture.candidate[0].state = others[i];
		mp_test_expect(test, &fixture, 1, MP_NO_PATH, U64_MAX);
	}
}

static void mp_test_no_ready_path(struct kunit *test)
{
	struct fixture fixture = mp_test_two_ready();

	fixture.candidate[0].state = MP_FAILED;
	fixture.candidate[1].state = MP_GONE;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, U64_MAX);
}

static void mp_test_tried_path_is_deferred(struct kunit *test)
{
	struct fixture fixture = mp_test_two_ready();

	fixture.candidate[0].not_before = NOW + 1;
	mp_test_expect(test, &fixture, 1, MP_NO_PATH, U64_MAX);
	fixture.candidate[0].not_before = NOW;
	mp_test_expect(test, &fixture, 0, MP_NO_PATH, U64_MAX);
}

/* The failover interval delays the only healthy path, but never excludes it. */
static void mp_test_waits_for_deferred_path(struct kunit *test)
{
	struct fixture fixture = mp_test_two_ready();

	fixture.candidate[0].not_before = NOW + 70;
	fixture.candidate[1].not_before = NOW + 50;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, NOW + 50);
	fixture.candidate[1].state = MP_FAILED;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, NOW + 70);
	fixture.situation.now = NOW + 70;
	mp_test_expect(test, &fixture, 0, MP_NO_PATH, U64_MAX);
}

static void mp_test_requested_path_wins(struct kunit *test)
{
	struct fixture fixture = mp_test_two_ready();

	fixture.situation.requested = 1;
	fixture.candidate[1].not_before = NOW + 50;
	mp_test_expect(test, &fixture, 1, MP_NO_PATH, U64_MAX);
	fixture.candidate[1].state = MP_FAILED;
	mp_test_expect(test, &fixture, 0, MP_NO_PATH, U64_MAX);
}

static void mp_test_request_makes_active_path_yield(struct kunit *test)
{
	struct fixture fixture = mp_test_one_active();

	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, U64_MAX);
	fixture.situation.requested = 1;
	mp_test_expect(test, &fixture, 1, 0, U64_MAX);
}

static void mp_test_failback_waits_for_health(struct kunit *test)
{
	struct fixture fixture = mp_test_one_active();

	fixture.candidate[1].priority = 20;
	fixture.candidate[1].healthy_since = NOW - 10;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, U64_MAX);
	fixture.situation.failback = true;
	fixture.situation.failback_delay = 30;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, NOW + 20);
	fixture.situation.now = NOW + 20;
	mp_test_expect(test, &fixture, 1, 0, U64_MAX);
}

static void mp_test_failback_keeps_the_interval(struct kunit *test)
{
	struct fixture fixture = mp_test_one_active();

	fixture.situation.failback = true;
	fixture.candidate[1].priority = 20;
	fixture.candidate[1].not_before = NOW + 5;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, NOW + 5);
}

static void mp_test_no_failback_to_equals(struct kunit *test)
{
	struct fixture fixture = mp_test_one_active();

	fixture.situation.failback = true;
	fixture.candidate[1].priority = 10;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, U64_MAX);
}

static void mp_test_surviving_path_confirms_fence(struct kunit *test)
{
	struct fixture fixture = mp_test_one_active();

	fixture.situation.fence_pending = true;
	fixture.candidate[0].priority = 1;
	mp_test_expect(test, &fixture, 0, MP_NO_PATH, U64_MAX);
	fixture.situation.policy = MP_ROUND_ROBIN;
	mp_test_expect(test, &fixture, 0, MP_NO_PATH, U64_MAX);
}

static void mp_test_round_robin_takes_all(struct kunit *test)
{
	struct fixture fixture = mp_test_one_active();

	fixture.situation.policy = MP_ROUND_ROBIN;
	mp_test_expect(test, &fixture, 1, MP_NO_PATH, U64_MAX);
	fixture.candidate[1].not_before = NOW + 9;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, NOW + 9);
	fixture.candidate[1].state = MP_ACTIVE;
	mp_test_expect(test, &fixture, MP_NO_PATH, MP_NO_PATH, U64_MAX);
}

static void mp_test_round_robin_order(struct kunit *test)
{
	static const u32 masks[] = { BIT(0), BIT(31), BIT(0) | BIT(31), 0x11111111, U32_MAX };
	unsigned int i, slot, n, seen;

	for (i = 0; i < ARRAY_SIZE(masks); i++) {
		slot = 7;
		for (n = 0, seen = 0; n < hweight32(masks[i]); n++) {
			slot = mp_next_in_turn(masks[i], slot);
			KUNIT_EXPECT_FALSE(test, seen & BIT(slot));
			seen |= BIT(slot);
		}
		KUNIT_EXPECT_EQ(test, seen, masks[i]);
	}
}

static struct fixture mp_test_random_fixture(struct rnd_state *random)
{
	struct fixture fixture = { };
	unsigned int i;

	fixture.situation.policy = prandom_u32_state(random) % MP_NR_POLICIES;
	fixture.situation.fence_pending = prandom_u32_state(random) & 1;
	fixture.situation.failback = prandom_u32_state(random) & 1;
	fixture.situation.failback_delay = prandom_u32_state(random) % 100;
	fixture.situation.requested = prandom_u32_state(random) % (MP_MAX_PATHS + 1);
	fixture.situation.now = NOW;
	for (i = 0; i < 4; i++) {
		fixture.candidate[i].state = prandom_u32_state(random) % MP_NR_STATES;
		fixture.candidate[i].priority = prandom_u32_state(random) % 3;
		fixture.candidate[i].healthy_since = NOW - prandom_u32_state(random) % 100;
		fixture.candidate[i].not_before = NOW - 50 + prandom_u32_state(random) % 100;
	}
	return fixture;
}

static bool mp_test_any_ready(const struct fixture *fixture)
{
	unsigned int i;

	for (i = 0; i < MP_MAX_PATHS; i++)
		if (fixture->candidate[i].state == MP_READY)
			return true;
	return false;
}

/*
 * In every situation the selected path can be activated, and a head with a ready path makes
 * progress.
 */
static void mp_test_random_situations(struct kunit *test)
{
	struct rnd_state random;
	struct mp_choice choice;
	struct fixture fixture;
	unsigned int i;

	prandom_seed_state(&random, 4);
	for (i = 0; i < ROUNDS; i++) {
		fixture = mp_test_random_fixture(&random);
		choice = mp_choose(&fixture.situation, fixture.candidate);
		if (choice.path != MP_NO_PATH)
			KUNIT_EXPECT_FALSE(test,
					   mp_rule(fixture.candidate[choice.path].state, MP_EV_ASK)
						   ->refused);
		else if (fixture.situation.fence_pending && mp_test_any_ready(&fixture))
			KUNIT_EXPECT_GT(test, choice.again, fixture.situation.now);
		if (choice.path == MP_NO_PATH && fixture.situation.fence_pending &&
		    mp_test_any_ready(&fixture))
			KUNIT_EXPECT_NE(test, choice.again, U64_MAX);
		if (choice.yields != MP_NO_PATH)
			KUNIT_EXPECT_EQ(test, fixture.candidate[choice.yields].state, MP_ACTIVE);
	}
}

static struct kunit_case cases[] = {
	KUNIT_CASE(mp_test_highest_priority),
	KUNIT_CASE(mp_test_longest_healthy_wins_tie),
	KUNIT_CASE(mp_test_only_ready_paths),
	KUNIT_CASE(mp_test_no_ready_path),
	KUNIT_CASE(mp_test_tried_path_is_deferred),
	KUNIT_CASE(mp_test_waits_for_deferred_path),
	KUNIT_CASE(mp_test_requested_path_wins),
	KUNIT_CASE(mp_test_request_makes_active_path_yield),
	KUNIT_CASE(mp_test_failback_waits_for_health),
	KUNIT_CASE(mp_test_failback_keeps_the_interval),
	KUNIT_CASE(mp_test_no_failback_to_equals),
	KUNIT_CASE(mp_test_surviving_path_confirms_fence),
	KUNIT_CASE(mp_test_round_robin_takes_all),
	KUNIT_CASE(mp_test_round_robin_order),
	KUNIT_CASE(mp_test_random_situations),
	{ }
};

static struct kunit_suite suite = {
	.name = "nvme-mpath-ext-choice",
	.test_cases = cases,
};

kunit_test_suite(suite);
