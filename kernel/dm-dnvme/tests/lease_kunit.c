// SPDX-License-Identifier: GPL-2.0-only
/*
 * The lease: a case for each trace in lease.h and confirm.h, named after it. The
 * lease is so long that it never runs out by itself; the tests let it run out.
 */

#include <kunit/test.h>

#include "../lease.h"
#include "stage.h"

#define LONG_LEASE "lease_ms 600000"

/* Does at once what the timer would do later, and sends the probes that are due. */
static void look(struct stage *stage)
{
	flush_delayed_work(&stage_target(stage)->lease.work);
	flush_workqueue(dnvme_wq);
}

/* As if the last success was so much longer ago. */
static void let_run_out(struct stage *stage)
{
	struct dnvme *d = stage_target(stage);
	struct dnvme_leg *leg = d->leg;

	leg->renewed_ns -= d->lease.ns + 1;
	if (d->lease.by_traffic)
		leg->renew_after_ns = leg->renewed_ns + d->lease.grain_ns;
	leg->looked -= leg->window;
}

/* A gate whose first probe has succeeded. */
static struct stage *valid_gate(struct kunit *test, const char *opts)
{
	struct stage *stage = stage_set(test, 1, opts);

	look(stage);
	stage_answer_probe(stage, BLK_STS_OK);
	stage_settle(stage);
	return stage;
}

/* ---- The traces of lease.h ----------------------------------------------- */

static void trace_renewed(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	stage_arrive(stage, 1);
	let_run_out(stage);
	stage_answer(stage, 1, BLK_STS_OK);
	stage_arrive(stage, 2);
	stage_expect_trace(stage, "P C A1 S1 C1 A2 S2");
}

static void trace_late(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	stage_arrive(stage, 1);
	stage->actor[0].per_bio.sent_ns -= stage_target(stage)->lease.ns + 1;
	let_run_out(stage);
	stage_answer(stage, 1, BLK_STS_OK);
	stage_arrive(stage, 2);
	stage_expect_trace(stage, "P C A1 S1 C1 H2");
}

static void trace_expired(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	let_run_out(stage);
	stage_arrive(stage, 1);
	stage_arrive(stage, 2);
	look(stage);
	stage_answer_probe(stage, BLK_STS_OK);
	stage_settle(stage);
	stage_expect_trace(stage, "P C H1 H2 P C S1 S2");
}

/* ---- Expiry -------------------------------------------------------------- */

static void not_valid_before_the_first_success(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, LONG_LEASE);

	stage_arrive(stage, 1);
	look(stage);
	KUNIT_EXPECT_STREQ(test, stage_status(stage), "1 L - 1 1 1 E 1 1 0");
	stage_answer_probe(stage, BLK_STS_OK);
	stage_settle(stage);
	stage_expect_trace(stage, "H1 P C S1");
}

static void an_error_renews_nothing(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	stage_arrive(stage, 1);
	let_run_out(stage);
	stage_answer(stage, 1, BLK_STS_IOERR);
	stage_arrive(stage, 2);
	look(stage);
	stage_answer_probe(stage, BLK_STS_IOERR);
	stage_arrive(stage, 3);
	stage_expect_trace(stage, "P C A1 S1 E1 X1 H2 P E H3");
}

static void a_lost_sector_below_a_probe_renews(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, LONG_LEASE);

	stage_arrive(stage, 1);
	look(stage);
	stage_answer_probe(stage, BLK_STS_MEDIUM);
	stage_settle(stage);
	stage_expect_trace(stage, "H1 P E S1");
}

static void a_bio_that_races_with_a_release_needs_the_lease(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	let_run_out(stage);
	stage_arrive_late(stage, 1);
	look(stage);
	stage_expect_trace(stage, "P C H1");
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 1);
}

static void the_timer_finds_an_idle_leg_expired(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	let_run_out(stage);
	look(stage);
	KUNIT_EXPECT_STREQ(test, stage_status(stage), "1 L - 1 0 1 E 1 0 0");
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 1);
}

static void a_held_leg_expires_when_it_is_released(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	stage_say(stage, "leg 0 hold");
	stage_arrive(stage, 1);
	let_run_out(stage);
	stage_say(stage, "leg 0 release");
	stage_settle(stage);
	look(stage);
	stage_answer_probe(stage, BLK_STS_OK);
	stage_settle(stage);
	stage_expect_trace(stage, "P C leg 0 hold H1 leg 0 release P C S1");
}

static void what_expired_and_held_can_fail(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE);

	let_run_out(stage);
	stage_arrive(stage, 1);
	stage_say(stage, "leg 0 fail");
	stage_arrive(stage, 2);
	look(stage);
	stage_expect_trace(stage, "P C H1 leg 0 fail X1 X2");
}

/* ---- Probes -------------------------------------------------------------- */

static void a_fence_waits_for_a_probe(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, LONG_LEASE " drain_ms 0");

	look(stage);
	KUNIT_EXPECT_EQ(test, stage_message(stage, "fence 2"), 1);
	KUNIT_EXPECT_TRUE(test, strstarts(stage->answer, "2 undrained 1 0 "));
	stage_answer_probe(stage, BLK_STS_OK);
	KUNIT_EXPECT_EQ(test, stage_message(stage, "drain 0"), 1);
	KUNIT_EXPECT_TRUE(test, strstarts(stage->answer, "2 drained 0 0 "));
}

static void no_probe_passes_a_gate_that_holds(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, LONG_LEASE " mode held");

	look(stage);
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 0);
	stage_say(stage, "release");
	look(stage);
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 1);
}

/* The same disk twice: what counts is that both answers are in. */
static void every_device_of_a_list_must_prove(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, LONG_LEASE " probe 2 DEV DEV");

	look(stage);
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 2);
	stage_answer_probe(stage, BLK_STS_OK);
	stage_arrive(stage, 1);
	stage_answer_probe(stage, BLK_STS_OK);
	stage_settle(stage);
	stage_expect_trace(stage, "P C H1 P C S1");
}

static void with_a_list_traffic_proves_nothing(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE " probe 1 DEV");

	stage_arrive(stage, 1);
	let_run_out(stage);
	stage_answer(stage, 1, BLK_STS_OK);
	stage_arrive(stage, 2);
	stage_expect_trace(stage, "P C A1 S1 C1 H2");
}

/* ---- The traces of confirm.h --------------------------------------------- */

#define CONFIRMING LONG_LEASE " confirm_reads probe 1 DEV"

static void read_arrives(struct stage *stage, unsigned int number)
{
	stage_arrive_as(stage, number, REQ_OP_READ);
	look(stage);
}

/* With all that follows from it: a release may send probes. */
static void probe_returns(struct stage *stage, blk_status_t status)
{
	stage_answer_probe(stage, status);
	stage_settle(stage);
	look(stage);
}

static void trace_confirmed(struct kunit *test)
{
	struct stage *stage = valid_gate(test, CONFIRMING);

	read_arrives(stage, 1);
	stage_arrive(stage, 2);
	probe_returns(stage, BLK_STS_OK);
	stage_expect_trace(stage, "P C H1 A2 S2 P C S1");
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 0);
}

static void trace_in_rounds(struct kunit *test)
{
	struct stage *stage = valid_gate(test, CONFIRMING);

	read_arrives(stage, 1);
	read_arrives(stage, 2);
	read_arrives(stage, 3);
	probe_returns(stage, BLK_STS_OK);
	probe_returns(stage, BLK_STS_OK);
	stage_expect_trace(stage, "P C H1 H2 H3 P C S1 P C S2 S3");
}

static void trace_unconfirmed(struct kunit *test)
{
	struct stage *stage = valid_gate(test, CONFIRMING);

	read_arrives(stage, 1);
	probe_returns(stage, BLK_STS_IOERR);
	stage_arrive(stage, 2);
	KUNIT_EXPECT_STREQ(test, stage_status(stage), "1 L - 1 2 1 E 1 2 0");
	probe_returns(stage, BLK_STS_OK);
	probe_returns(stage, BLK_STS_OK);
	stage_expect_trace(stage, "P C H1 P E H2 P C S2 P C S1");
}

static void trace_fenced(struct kunit *test)
{
	struct stage *stage = valid_gate(test, CONFIRMING " drain_ms 0");

	read_arrives(stage, 1);
	stage_say(stage, "fence 2");
	KUNIT_EXPECT_TRUE(test, strstarts(stage->answer, "2 undrained 1 1 "));
	probe_returns(stage, BLK_STS_OK);
	stage_say(stage, "fail_held");
	stage_expect_trace(stage, "P C H1 fence 2 P C fail_held X1");
}

static void every_device_must_confirm(struct kunit *test)
{
	struct stage *stage = valid_gate(test, LONG_LEASE " confirm_reads probe 2 DEV DEV");

	probe_returns(stage, BLK_STS_OK);
	read_arrives(stage, 1);
	probe_returns(stage, BLK_STS_OK);
	read_arrives(stage, 2);
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 1);
	probe_returns(stage, BLK_STS_OK);
	KUNIT_EXPECT_EQ(test, stage_probes(stage), 2);
	stage_expect_trace(stage, "P C P C H1 P C H2 P C S1");
	stage_message(stage, "leg 0 fail");
}

static void a_read_that_waits_fails_with_its_leg(struct kunit *test)
{
	struct stage *stage = valid_gate(test, CONFIRMING);

	read_arrives(stage, 1);
	stage_say(stage, "leg 0 fail");
	stage_expect_trace(stage, "P C H1 leg 0 fail X1");
}

static void a_suspend_takes_back_what_cannot_be_confirmed(struct kunit *test)
{
	struct stage *stage = valid_gate(test, CONFIRMING);

	read_arrives(stage, 1);
	stage_suspend(stage, true);
	probe_returns(stage, BLK_STS_IOERR);
	stage_expect_trace(stage, "P C H1 suspend(noflush) P E H1'");
}

/* ---- For how long nothing was admitted ----------------------------------- */

#define DAY_MS (24 * 3600 * MSEC_PER_SEC)

/* As if whatever was admitted had come a day earlier. */
static void let_a_day_pass(struct stage *stage)
{
	struct dnvme_leg *leg = stage_target(stage)->leg;

	leg->looked_ns -= DAY_MS * NSEC_PER_MSEC;
	leg->looked -= leg->window;
}

static bool was_idle_for_a_day(struct stage *stage)
{
	return dnvme_idle_ms(stage_target(stage)) >= DAY_MS - MSEC_PER_SEC;
}

static void idle_since_the_last_bio(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, "idle_time");

	KUNIT_EXPECT_FALSE(test, was_idle_for_a_day(stage));
	let_a_day_pass(stage);
	KUNIT_EXPECT_TRUE(test, was_idle_for_a_day(stage));
	stage_arrive(stage, 1);
	KUNIT_EXPECT_FALSE(test, was_idle_for_a_day(stage));
	let_a_day_pass(stage);
	stage_answer(stage, 1, BLK_STS_OK);
	KUNIT_EXPECT_TRUE(test, was_idle_for_a_day(stage));
}

static void not_idle_while_it_issues_what_it_held(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, "idle_time");

	stage_say(stage, "hold");
	stage_arrive(stage, 1);
	let_a_day_pass(stage);
	KUNIT_EXPECT_TRUE(test, was_idle_for_a_day(stage));
	stage_say(stage, "release");
	stage_settle(stage);
	KUNIT_EXPECT_FALSE(test, was_idle_for_a_day(stage));
	stage_expect_trace(stage, "hold H1 release S1");
}

static void not_idle_when_a_bio_has_raced_with_a_release(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, "idle_time");

	let_a_day_pass(stage);
	stage_arrive_late(stage, 1);
	KUNIT_EXPECT_FALSE(test, was_idle_for_a_day(stage));
	stage_expect_trace(stage, "A1 S1");
}

static void an_old_look_does_not_make_it_idle(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, "idle_time");

	dnvme_lease_note_look(stage_target(stage)->leg,
			      dnvme_lease_now() - (s64)DAY_MS * NSEC_PER_MSEC);
	KUNIT_EXPECT_FALSE(test, was_idle_for_a_day(stage));
}

static void a_new_table_was_not_idle(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, "idle_time");

	let_a_day_pass(stage);
	stage_suspend(stage, false);
	stage_resume(stage);
	KUNIT_EXPECT_FALSE(test, was_idle_for_a_day(stage));
}

static void without_the_option_nobody_knows(struct kunit *test)
{
	struct stage *stage = stage_set(test, 1, "");

	let_a_day_pass(stage);
	KUNIT_EXPECT_EQ(test, dnvme_idle_ms(stage_target(stage)), 0);
}

static struct kunit_case lease_cases[] = {
	KUNIT_CASE(trace_renewed),
	KUNIT_CASE(trace_late),
	KUNIT_CASE(trace_expired),
	KUNIT_CASE(not_valid_before_the_first_success),
	KUNIT_CASE(an_error_renews_nothing),
	KUNIT_CASE(a_lost_sector_below_a_probe_renews),
	KUNIT_CASE(a_bio_that_races_with_a_release_needs_the_lease),
	KUNIT_CASE(the_timer_finds_an_idle_leg_expired),
	KUNIT_CASE(a_held_leg_expires_when_it_is_released),
	KUNIT_CASE(what_expired_and_held_can_fail),
	KUNIT_CASE(a_fence_waits_for_a_probe),
	KUNIT_CASE(no_probe_passes_a_gate_that_holds),
	KUNIT_CASE(every_device_of_a_list_must_prove),
	KUNIT_CASE(with_a_list_traffic_proves_nothing),
	KUNIT_CASE(trace_confirmed),
	KUNIT_CASE(trace_in_rounds),
	KUNIT_CASE(trace_unconfirmed),
	KUNIT_CASE(trace_fenced),
	KUNIT_CASE(every_device_must_confirm),
	KUNIT_CASE(a_read_that_waits_fails_with_its_leg),
	KUNIT_CASE(a_suspend_takes_back_what_cannot_be_confirmed),
	KUNIT_CASE(idle_since_the_last_bio),
	KUNIT_CASE(not_idle_while_it_issues_what_it_held),
	KUNIT_CASE(not_idle_when_a_bio_has_raced_with_a_release),
	KUNIT_CASE(an_old_look_does_not_make_it_idle),
	KUNIT_CASE(a_new_table_was_not_idle),
	KUNIT_CASE(without_the_option_nobody_knows),
	{ }
};

static struct kunit_suite lease_suite = {
	.name = "dnvme-lease",
	.test_cases = lease_cases,
};

kunit_test_suite(lease_suite);
