// SPDX-License-Identifier: GPL-2.0-only
/*
 * The lease: one case for each trace in lease.h, named after it. The lease is
 * too long to expire during a test, so the tests expire it explicitly.
 */

#include <kunit/test.h>

#include "../lease.h"
#include "fixture.h"

#define LONG_LEASE "lease_ms 600000"

/* Run the lease timer now, and wait until the due probes are submitted. */
static void dnvme_run_lease_timer(struct fixture *fx)
{
	flush_delayed_work(&fixture_target(fx)->lease.work);
	flush_workqueue(dnvme_wq);
}

/* Move the last success back by more than the lease. */
static void dnvme_expire_lease(struct fixture *fx)
{
	struct dnvme *d = fixture_target(fx);
	struct dnvme_leg *leg = d->leg;

	leg->renewed_ns -= d->lease.ns + 1;
	if (d->lease.by_traffic)
		leg->renew_after_ns = leg->renewed_ns + d->lease.period_ns;
	leg->sample_cycles -= leg->window;
}

/* Create a gate whose first probe has succeeded. */
static struct fixture *dnvme_create_valid_gate(struct kunit *test, const char *opts)
{
	struct fixture *fx = fixture_create(test, 1, opts);

	dnvme_run_lease_timer(fx);
	fixture_complete_probe(fx, BLK_STS_OK);
	fixture_flush_release(fx);
	return fx;
}

/* ---- The traces of lease.h ----------------------------------------------- */

static void dnvme_test_trace_renewed(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	fixture_submit(fx, 1);
	dnvme_expire_lease(fx);
	fixture_complete(fx, 1, BLK_STS_OK);
	fixture_submit(fx, 2);
	fixture_expect_trace(fx, "P C A1 S1 C1 A2 S2");
}

static void dnvme_test_trace_late(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	fixture_submit(fx, 1);
	fx->tbio[0].per_bio.sent_ns -= fixture_target(fx)->lease.ns + 1;
	dnvme_expire_lease(fx);
	fixture_complete(fx, 1, BLK_STS_OK);
	fixture_submit(fx, 2);
	fixture_expect_trace(fx, "P C A1 S1 C1 H2");
}

static void dnvme_test_trace_expired(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	dnvme_expire_lease(fx);
	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	dnvme_run_lease_timer(fx);
	fixture_complete_probe(fx, BLK_STS_OK);
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "P C H1 H2 P C S1 S2");
}

/* ---- Expiry -------------------------------------------------------------- */

static void dnvme_test_not_valid_before_the_first_success(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, LONG_LEASE);

	fixture_submit(fx, 1);
	dnvme_run_lease_timer(fx);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 L - 1 1 1 E 1 1 0");
	fixture_complete_probe(fx, BLK_STS_OK);
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "H1 P C S1");
}

static void dnvme_test_error_renews_nothing(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	fixture_submit(fx, 1);
	dnvme_expire_lease(fx);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_submit(fx, 2);
	dnvme_run_lease_timer(fx);
	fixture_complete_probe(fx, BLK_STS_IOERR);
	fixture_submit(fx, 3);
	fixture_expect_trace(fx, "P C A1 S1 E1 X1 H2 P E H3");
}

static void dnvme_test_probe_medium_error_renews(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, LONG_LEASE);

	fixture_submit(fx, 1);
	dnvme_run_lease_timer(fx);
	fixture_complete_probe(fx, BLK_STS_MEDIUM);
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "H1 P E S1");
}

static void dnvme_test_bio_that_races_with_a_release_needs_the_lease(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	dnvme_expire_lease(fx);
	fixture_submit_late(fx, 1);
	dnvme_run_lease_timer(fx);
	fixture_expect_trace(fx, "P C H1");
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 1);
}

static void dnvme_test_timer_finds_an_idle_leg_expired(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	dnvme_expire_lease(fx);
	dnvme_run_lease_timer(fx);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 L - 1 0 1 E 1 0 0");
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 1);
}

static void dnvme_test_held_leg_expires_when_it_is_released(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	fixture_send(fx, "leg 0 hold");
	fixture_submit(fx, 1);
	dnvme_expire_lease(fx);
	fixture_send(fx, "leg 0 release");
	fixture_flush_release(fx);
	dnvme_run_lease_timer(fx);
	fixture_complete_probe(fx, BLK_STS_OK);
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "P C leg 0 hold H1 leg 0 release P C S1");
}

static void dnvme_test_expired_leg_can_fail(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE);

	dnvme_expire_lease(fx);
	fixture_submit(fx, 1);
	fixture_send(fx, "leg 0 fail");
	fixture_submit(fx, 2);
	dnvme_run_lease_timer(fx);
	fixture_expect_trace(fx, "P C H1 leg 0 fail X1 X2");
}

/* ---- Probes -------------------------------------------------------------- */

static void dnvme_test_fence_waits_for_a_probe(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, LONG_LEASE " drain_ms 0");

	dnvme_run_lease_timer(fx);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "fence 2"), 1);
	KUNIT_EXPECT_TRUE(test, strstarts(fx->reply, "2 undrained 1 0 "));
	fixture_complete_probe(fx, BLK_STS_OK);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "drain 0"), 1);
	KUNIT_EXPECT_TRUE(test, strstarts(fx->reply, "2 drained 0 0 "));
}

static void dnvme_test_no_probe_passes_a_gate_that_holds(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, LONG_LEASE " mode held");

	dnvme_run_lease_timer(fx);
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 0);
	fixture_send(fx, "release");
	dnvme_run_lease_timer(fx);
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 1);
}

/* The same disk is listed twice. Both probes must succeed. */
static void dnvme_test_every_listed_device_must_succeed(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, LONG_LEASE " probe 2 DEV DEV");

	dnvme_run_lease_timer(fx);
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 2);
	fixture_complete_probe(fx, BLK_STS_OK);
	fixture_submit(fx, 1);
	fixture_complete_probe(fx, BLK_STS_OK);
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "P C H1 P C S1");
}

static void dnvme_test_traffic_does_not_renew_with_a_list(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, LONG_LEASE " probe 1 DEV");

	fixture_submit(fx, 1);
	dnvme_expire_lease(fx);
	fixture_complete(fx, 1, BLK_STS_OK);
	fixture_submit(fx, 2);
	fixture_expect_trace(fx, "P C A1 S1 C1 H2");
}

/* ---- The confirm_reads traces of lease.h --------------------------------- */

#define CONFIRMING LONG_LEASE " confirm_reads probe 1 DEV"

static void dnvme_begin_read(struct fixture *fx, unsigned int number)
{
	fixture_submit_op(fx, number, REQ_OP_READ);
	dnvme_run_lease_timer(fx);
}

/* A read that gets its data before any probe completes. */
static void dnvme_submit_read(struct fixture *fx, unsigned int number)
{
	dnvme_begin_read(fx, number);
	fixture_complete(fx, number, BLK_STS_OK);
}

/* Complete a probe and wait for the resulting release, which may send new probes. */
static void dnvme_complete_probe(struct fixture *fx, blk_status_t status)
{
	fixture_complete_probe(fx, status);
	fixture_flush_release(fx);
	dnvme_run_lease_timer(fx);
}

static void dnvme_test_trace_probe_first(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	dnvme_begin_read(fx, 1);
	dnvme_complete_probe(fx, BLK_STS_OK);
	fixture_complete(fx, 1, BLK_STS_OK);
	fixture_expect_trace(fx, "P C A1 S1 P C C1");
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 0);
}

static void dnvme_test_trace_data_first(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	dnvme_submit_read(fx, 1);
	fixture_submit(fx, 2);
	dnvme_complete_probe(fx, BLK_STS_OK);
	fixture_expect_trace(fx, "P C A1 S1 H1 A2 S2 P C C1");
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 0);
}

static void dnvme_test_trace_in_rounds(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	dnvme_begin_read(fx, 1);
	dnvme_submit_read(fx, 2);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_complete_probe(fx, BLK_STS_OK);
	dnvme_complete_probe(fx, BLK_STS_OK);
	fixture_expect_trace(fx, "P C A1 S1 A2 S2 H2 H1 P C C1 P C C2");
}

static void dnvme_test_trace_unconfirmed(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	dnvme_submit_read(fx, 1);
	dnvme_complete_probe(fx, BLK_STS_IOERR);
	fixture_submit(fx, 2);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 L - 1 2 1 E 1 2 0");
	dnvme_complete_probe(fx, BLK_STS_OK);
	dnvme_complete_probe(fx, BLK_STS_OK);
	fixture_expect_trace(fx, "P C A1 S1 H1 P E H2 P C S2 P C C1");
}

static void dnvme_test_trace_fenced(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING " drain_ms 0");

	dnvme_submit_read(fx, 1);
	fixture_send(fx, "fence 2");
	KUNIT_EXPECT_TRUE(test, strstarts(fx->reply, "2 undrained 1 1 "));
	dnvme_complete_probe(fx, BLK_STS_OK);
	fixture_send(fx, "fail_held");
	fixture_expect_trace(fx, "P C A1 S1 H1 fence 2 P C fail_held X1");
}

static void dnvme_test_read_gets_its_data_behind_a_fence(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING " drain_ms 0");

	dnvme_begin_read(fx, 1);
	fixture_send(fx, "fence 2");
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_complete_probe(fx, BLK_STS_OK);
	KUNIT_EXPECT_EQ(test, fixture_send(fx, "open 3"), -EBUSY);
	fixture_send(fx, "fail_held");
	fixture_expect_trace(fx, "P C A1 S1 fence 2 H1 P C open 3=EBUSY fail_held X1");
}

static void dnvme_test_released_read_is_confirmed(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	fixture_send(fx, "hold");
	dnvme_begin_read(fx, 1);
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	dnvme_run_lease_timer(fx);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_complete_probe(fx, BLK_STS_OK);
	fixture_expect_trace(fx, "P C hold H1 release S1 H1 P C C1");
}

static void dnvme_test_every_device_must_confirm(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test,
						     LONG_LEASE " confirm_reads probe 2 DEV DEV");

	dnvme_complete_probe(fx, BLK_STS_OK);
	dnvme_submit_read(fx, 1);
	dnvme_complete_probe(fx, BLK_STS_OK);
	dnvme_submit_read(fx, 2);
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 1);
	dnvme_complete_probe(fx, BLK_STS_OK);
	KUNIT_EXPECT_EQ(test, fixture_probes(fx), 2);
	fixture_expect_trace(fx, "P C P C A1 S1 H1 P C A2 S2 H2 P C C1");
	fixture_message(fx, "leg 0 fail");
}

static void dnvme_test_read_that_waits_fails_with_its_leg(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	dnvme_submit_read(fx, 1);
	fixture_send(fx, "leg 0 fail");
	fixture_expect_trace(fx, "P C A1 S1 H1 leg 0 fail X1");
}

static void dnvme_test_suspend_pushes_back_unconfirmed_reads(struct kunit *test)
{
	struct fixture *fx = dnvme_create_valid_gate(test, CONFIRMING);

	dnvme_submit_read(fx, 1);
	fixture_suspend(fx, true);
	dnvme_complete_probe(fx, BLK_STS_IOERR);
	fixture_expect_trace(fx, "P C A1 S1 H1 suspend(noflush) P E H1'");
}

/* ---- Idle time ----------------------------------------------------------- */

#define DAY_MS (24 * 3600 * MSEC_PER_SEC)

/* Move the last admission back by one day. */
static void dnvme_advance_one_day(struct fixture *fx)
{
	struct dnvme_leg *leg = fixture_target(fx)->leg;

	leg->sample_ns -= DAY_MS * NSEC_PER_MSEC;
	leg->sample_cycles -= leg->window;
}

static bool dnvme_was_idle_for_a_day(struct fixture *fx)
{
	return dnvme_idle_ms(fixture_target(fx)) >= DAY_MS - MSEC_PER_SEC;
}

static void dnvme_test_idle_since_the_last_bio(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "idle_time");

	KUNIT_EXPECT_FALSE(test, dnvme_was_idle_for_a_day(fx));
	dnvme_advance_one_day(fx);
	KUNIT_EXPECT_TRUE(test, dnvme_was_idle_for_a_day(fx));
	fixture_submit(fx, 1);
	KUNIT_EXPECT_FALSE(test, dnvme_was_idle_for_a_day(fx));
	dnvme_advance_one_day(fx);
	fixture_complete(fx, 1, BLK_STS_OK);
	KUNIT_EXPECT_TRUE(test, dnvme_was_idle_for_a_day(fx));
}

static void dnvme_test_not_idle_during_release(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "idle_time");

	fixture_send(fx, "hold");
	fixture_submit(fx, 1);
	dnvme_advance_one_day(fx);
	KUNIT_EXPECT_TRUE(test, dnvme_was_idle_for_a_day(fx));
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	KUNIT_EXPECT_FALSE(test, dnvme_was_idle_for_a_day(fx));
	fixture_expect_trace(fx, "hold H1 release S1");
}

static void dnvme_test_not_idle_when_a_bio_has_raced_with_a_release(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "idle_time");

	dnvme_advance_one_day(fx);
	fixture_submit_late(fx, 1);
	KUNIT_EXPECT_FALSE(test, dnvme_was_idle_for_a_day(fx));
	fixture_expect_trace(fx, "A1 S1");
}

static void dnvme_test_old_clock_sample_is_ignored(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "idle_time");

	dnvme_lease_record_sample(fixture_target(fx)->leg,
				  dnvme_lease_now() - (s64)DAY_MS * NSEC_PER_MSEC);
	KUNIT_EXPECT_FALSE(test, dnvme_was_idle_for_a_day(fx));
}

static void dnvme_test_new_table_was_not_idle(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "idle_time");

	dnvme_advance_one_day(fx);
	fixture_suspend(fx, false);
	fixture_resume(fx);
	KUNIT_EXPECT_FALSE(test, dnvme_was_idle_for_a_day(fx));
}

static void dnvme_test_idle_time_unknown_without_option(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	dnvme_advance_one_day(fx);
	KUNIT_EXPECT_EQ(test, dnvme_idle_ms(fixture_target(fx)), 0);
}

static struct kunit_case lease_cases[] = {
	KUNIT_CASE(dnvme_test_trace_renewed),
	KUNIT_CASE(dnvme_test_trace_late),
	KUNIT_CASE(dnvme_test_trace_expired),
	KUNIT_CASE(dnvme_test_not_valid_before_the_first_success),
	KUNIT_CASE(dnvme_test_error_renews_nothing),
	KUNIT_CASE(dnvme_test_probe_medium_error_renews),
	KUNIT_CASE(dnvme_test_bio_that_races_with_a_release_needs_the_lease),
	KUNIT_CASE(dnvme_test_timer_finds_an_idle_leg_expired),
	KUNIT_CASE(dnvme_test_held_leg_expires_when_it_is_released),
	KUNIT_CASE(dnvme_test_expired_leg_can_fail),
	KUNIT_CASE(dnvme_test_fence_waits_for_a_probe),
	KUNIT_CASE(dnvme_test_no_probe_passes_a_gate_that_holds),
	KUNIT_CASE(dnvme_test_every_listed_device_must_succeed),
	KUNIT_CASE(dnvme_test_traffic_does_not_renew_with_a_list),
	KUNIT_CASE(dnvme_test_trace_probe_first),
	KUNIT_CASE(dnvme_test_trace_data_first),
	KUNIT_CASE(dnvme_test_trace_in_rounds),
	KUNIT_CASE(dnvme_test_trace_unconfirmed),
	KUNIT_CASE(dnvme_test_trace_fenced),
	KUNIT_CASE(dnvme_test_read_gets_its_data_behind_a_fence),
	KUNIT_CASE(dnvme_test_released_read_is_confirmed),
	KUNIT_CASE(dnvme_test_every_device_must_confirm),
	KUNIT_CASE(dnvme_test_read_that_waits_fails_with_its_leg),
	KUNIT_CASE(dnvme_test_suspend_pushes_back_unconfirmed_reads),
	KUNIT_CASE(dnvme_test_idle_since_the_last_bio),
	KUNIT_CASE(dnvme_test_not_idle_during_release),
	KUNIT_CASE(dnvme_test_not_idle_when_a_bio_has_raced_with_a_release),
	KUNIT_CASE(dnvme_test_old_clock_sample_is_ignored),
	KUNIT_CASE(dnvme_test_new_table_was_not_idle),
	KUNIT_CASE(dnvme_test_idle_time_unknown_without_option),
	{ }
};

static struct kunit_suite lease_suite = {
	.name = "dnvme-lease",
	.test_cases = lease_cases,
};

kunit_test_suite(lease_suite);
