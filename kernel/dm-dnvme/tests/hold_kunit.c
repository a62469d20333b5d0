// SPDX-License-Identifier: GPL-2.0-only
/*
 * Held bios and their release order: one case for each trace in hold.h, named
 * after it, and the effect of a suspend on held bios.
 */

#include <kunit/test.h>

#include "fixture.h"

/* A 32-bit microsecond counter wraps at this age. Such a bio must still expire. */
#define WRAP_MS 4295000

/* ---- The traces of hold.h ------------------------------------------------ */

static void dnvme_third_arrives_behind_first(struct fixture *fx, unsigned int number)
{
	if (number == 1)
		fixture_submit(fx, 3);
}

static void dnvme_test_trace_release(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fx->on_submit = dnvme_third_arrives_behind_first;
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_submit(fx, 4);
	fixture_expect_trace(fx, "H1 H2 release S1 H3 S2 S3 A4 S4");
}

static void dnvme_hold_behind_first(struct fixture *fx, unsigned int number)
{
	if (number != 1)
		return;
	fixture_send(fx, "hold");
	fixture_submit(fx, 3);
}

static void dnvme_test_trace_stopped(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fx->on_submit = dnvme_hold_behind_first;
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "H1 H2 release S1 hold H3 release S2 S3");
}

static void dnvme_test_trace_fail(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fixture_send(fx, "fail_held");
	fixture_submit(fx, 3);
	fixture_expect_trace(fx, "H1 H2 fail_held X1 X2 H3");
}

static void dnvme_test_trace_fail_all(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_send(fx, "fail_all");
	fixture_submit(fx, 2);
	fixture_send(fx, "fail_none");
	fixture_submit(fx, 3);
	fixture_expect_trace(fx, "H1 fail_all X1 X2 fail_none H3");
}

static void dnvme_test_release_ends_fail_all(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_send(fx, "fail_all");
	fixture_send(fx, "release");
	fixture_send(fx, "hold");
	fixture_submit(fx, 1);
	fixture_expect_trace(fx, "fail_all release hold H1");
}

static void dnvme_test_trace_exchanged(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fixture_suspend(fx, true);
	fixture_reload(fx, 1, "");
	fixture_resume(fx);
	fixture_expect_trace(fx, "H1 H2 suspend(noflush) H2' H1' reload resume A1 S1 A2 S2");
}

static void dnvme_test_trace_on_error(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	fixture_submit(fx, 1);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_submit(fx, 2);
	fixture_send(fx, "leg 0 release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "A1 S1 E1 H1 H2 leg 0 release S1 S2");
}

/* ---- Errors -------------------------------------------------------------- */

static void dnvme_test_errors_queue_in_the_order_of_their_return(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fixture_complete(fx, 2, BLK_STS_TRANSPORT);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_send(fx, "leg 0 release");
	fixture_flush_release(fx);
	fixture_complete(fx, 2, BLK_STS_OK);
	fixture_expect_trace(fx, "A1 S1 A2 S2 E2 H2 E1 H1 leg 0 release S2 S1 C2");
}

static void dnvme_test_errors_pass_without_the_option(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	fixture_submit(fx, 1);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_submit(fx, 2);
	fixture_expect_trace(fx, "A1 S1 E1 X1 A2 S2");
}

/* The message also applies to a bio that is already in flight. */
static void dnvme_test_errors_pass_until_message(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error_later");

	fixture_submit(fx, 1);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_submit(fx, 2);
	fixture_send(fx, "hold_on_error");
	fixture_complete(fx, 2, BLK_STS_IOERR);
	fixture_send(fx, "leg 0 release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "A1 S1 E1 X1 A2 S2 hold_on_error E2 H2 leg 0 release S2");
}

static void dnvme_test_dead_leg_passes_errors_and_fails_the_rest(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_send(fx, "leg 0 fail");
	fixture_complete(fx, 2, BLK_STS_IOERR);
	fixture_submit(fx, 3);
	fixture_expect_trace(fx, "A1 S1 A2 S2 E1 H1 leg 0 fail X1 E2 X2 X3");
}

static void dnvme_test_errors_that_are_not_leg_errors(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	/* The block layer fails this bio: the lower disk has no write-zeroes. */
	fixture_submit_op(fx, 1, REQ_OP_WRITE_ZEROES);
	fixture_submit_op(fx, 2, REQ_OP_READ | REQ_RAHEAD);
	fixture_complete(fx, 2, BLK_STS_IOERR);
	fixture_submit(fx, 3);
	fixture_expect_trace(fx, "A1 X1 A2 S2 E2 X2 A3 S3");
}

static void dnvme_test_write_that_is_not_supported_is_held(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	/* The lower disk does not support REQ_NOWAIT either. */
	fixture_submit_op(fx, 1, REQ_OP_WRITE | REQ_NOWAIT);
	fixture_submit_op(fx, 2, REQ_OP_WRITE);
	fixture_complete(fx, 2, BLK_STS_NOTSUPP);
	fixture_expect_trace(fx, "A1 X1 A2 S2 E2 H2");
}

static void dnvme_test_medium_error_is_held_like_any_other(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	fixture_submit(fx, 1);
	fixture_complete(fx, 1, BLK_STS_MEDIUM);
	fixture_expect_trace(fx, "A1 S1 E1 H1");
}

static void dnvme_test_only_medium_errors_pass_when_they_may(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error pass_medium_errors");

	fixture_submit(fx, 1);
	fixture_complete(fx, 1, BLK_STS_MEDIUM);
	fixture_submit(fx, 2);
	fixture_complete(fx, 2, BLK_STS_NOSPC);
	fixture_submit(fx, 3);
	fixture_complete(fx, 3, BLK_STS_IOERR);
	fixture_expect_trace(fx, "A1 S1 E1 X1 A2 S2 E2 X2 A3 S3 E3 H3");
}

/* ---- Legs ---------------------------------------------------------------- */

/* Bios 1 and 3 map to leg 0, and bio 2 maps to leg 1. */
static void dnvme_test_legs_hold_independently(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 2, "");

	fixture_send(fx, "leg 0 hold");
	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fixture_submit(fx, 3);
	fixture_send(fx, "leg 0 release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "leg 0 hold H1 A2 S2 H3 leg 0 release S1 S3");
}

static void dnvme_test_held_leg_stays_held_when_the_target_is_released(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 2, "mode held");

	fixture_send(fx, "leg 0 hold");
	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_send(fx, "leg 0 fail");
	fixture_expect_trace(fx, "leg 0 hold H1 H2 release S2 leg 0 fail X1");
}

static void dnvme_test_standby_holds(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 0, "");

	fixture_submit(fx, 1);
	fixture_submit_op(fx, 2, REQ_OP_WRITE | REQ_PREFLUSH);
	fixture_suspend(fx, true);
	fixture_reload(fx, 1, "");
	fixture_resume(fx);
	fixture_expect_trace(fx, "H1 H2 suspend(noflush) H2' H1' reload resume A1 S1 A2 S2");
}

/* ---- Suspend ------------------------------------------------------------- */

static void dnvme_test_flushing_suspend_fails_held_bios(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_suspend(fx, false);
	fixture_submit(fx, 2);
	fixture_resume(fx);
	fixture_submit(fx, 3);
	fixture_expect_trace(fx, "H1 suspend X1 X2 resume H3");
}

static void dnvme_test_fenced_gate_does_not_push_back(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode fenced");

	fixture_submit(fx, 1);
	fixture_suspend(fx, true);
	fixture_submit(fx, 2);
	fixture_expect_trace(fx, "H1 suspend(noflush) X1 X2");
}

static void dnvme_test_noflush_suspend_pushes_back_new_bios(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "hold_on_error");

	fixture_submit(fx, 1);
	fixture_send(fx, "hold");
	fixture_suspend(fx, true);
	fixture_submit(fx, 2);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_expect_trace(fx, "A1 S1 hold suspend(noflush) H2' E1 H1'");
}

static void dnvme_test_push_back_leaves_preemption_enabled(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_suspend(fx, true);
	fixture_expect_trace(fx, "H1 suspend(noflush) H1'");
	KUNIT_EXPECT_FALSE(test, fx->tbio[0].ended_atomically);
}

static void dnvme_test_interrupted_suspend_holds_new_bios(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit(fx, 1);
	fixture_suspend(fx, true);
	fixture_interrupt_suspend(fx);
	fixture_submit(fx, 2);
	fixture_resume(fx);
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "H1 suspend(noflush) H1' interrupted H2 resume H1 release S2 S1");
}

/* ---- Bios that do not wait ----------------------------------------------- */

static void dnvme_test_nowait_would_block(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held");

	fixture_submit_op(fx, 1, REQ_OP_WRITE | REQ_NOWAIT);
	fixture_submit(fx, 2);
	fixture_submit_op(fx, 3, REQ_OP_WRITE | REQ_NOWAIT | REQ_POLLED);
	fixture_expect_trace(fx, "X1=AGAIN H2 H3");
}

static void dnvme_test_ttl_fails_only_old_writes(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held write_ttl_ms 60000");

	fixture_submit_old(fx, 1, REQ_OP_WRITE, 61000);
	fixture_submit_old(fx, 2, REQ_OP_READ, 61000);
	fixture_submit_old(fx, 3, REQ_OP_WRITE, 100);
	fixture_submit_old(fx, 4, REQ_OP_WRITE, WRAP_MS);
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "H1 H2 H3 H4 release S2 X1 S3 X4");
}

static void dnvme_test_flush_does_not_age(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "mode held write_ttl_ms 60000");

	fixture_submit_old(fx, 1, REQ_OP_WRITE | REQ_PREFLUSH, 61000);
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	fixture_expect_trace(fx, "H1 release S1");
}

/* ---- Statistics ---------------------------------------------------------- */

static void dnvme_test_admitted_bios_are_counted(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	fixture_submit_op(fx, 1, REQ_OP_READ);
	fixture_submit(fx, 2);
	fixture_send(fx, "hold");
	fixture_submit(fx, 3);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "stats"), 1);
	KUNIT_EXPECT_STREQ(test, (const char *)fx->reply, "1 1 8 1 8 0 0 0 1 0 0");
	fixture_send(fx, "release");
	fixture_flush_release(fx);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "stats"), 1);
	KUNIT_EXPECT_STREQ(test, (const char *)fx->reply, "1 1 8 2 16 0 0 0 1 0 0");
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "stats now"), -EINVAL);
}

static struct kunit_case hold_cases[] = {
	KUNIT_CASE(dnvme_test_trace_release),
	KUNIT_CASE(dnvme_test_trace_stopped),
	KUNIT_CASE(dnvme_test_trace_fail),
	KUNIT_CASE(dnvme_test_trace_fail_all),
	KUNIT_CASE(dnvme_test_release_ends_fail_all),
	KUNIT_CASE(dnvme_test_trace_exchanged),
	KUNIT_CASE(dnvme_test_trace_on_error),
	KUNIT_CASE(dnvme_test_errors_queue_in_the_order_of_their_return),
	KUNIT_CASE(dnvme_test_errors_pass_without_the_option),
	KUNIT_CASE(dnvme_test_errors_pass_until_message),
	KUNIT_CASE(dnvme_test_dead_leg_passes_errors_and_fails_the_rest),
	KUNIT_CASE(dnvme_test_errors_that_are_not_leg_errors),
	KUNIT_CASE(dnvme_test_write_that_is_not_supported_is_held),
	KUNIT_CASE(dnvme_test_medium_error_is_held_like_any_other),
	KUNIT_CASE(dnvme_test_only_medium_errors_pass_when_they_may),
	KUNIT_CASE(dnvme_test_legs_hold_independently),
	KUNIT_CASE(dnvme_test_held_leg_stays_held_when_the_target_is_released),
	KUNIT_CASE(dnvme_test_standby_holds),
	KUNIT_CASE(dnvme_test_flushing_suspend_fails_held_bios),
	KUNIT_CASE(dnvme_test_fenced_gate_does_not_push_back),
	KUNIT_CASE(dnvme_test_noflush_suspend_pushes_back_new_bios),
	KUNIT_CASE(dnvme_test_push_back_leaves_preemption_enabled),
	KUNIT_CASE(dnvme_test_interrupted_suspend_holds_new_bios),
	KUNIT_CASE(dnvme_test_nowait_would_block),
	KUNIT_CASE(dnvme_test_ttl_fails_only_old_writes),
	KUNIT_CASE(dnvme_test_flush_does_not_age),
	KUNIT_CASE(dnvme_test_admitted_bios_are_counted),
	{ }
};

static struct kunit_suite hold_suite = {
	.name = "dnvme-hold",
	.test_cases = hold_cases,
};

kunit_test_suite(hold_suite);
