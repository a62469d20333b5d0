// SPDX-License-Identifier: GPL-2.0-only
/*
 * Write ordering: one case for each trace in gate.h, named after it, and the
 * refusals listed in Documentation/internals/write-ordering.rst.
 */

#include <kunit/test.h>
#include <linux/delay.h>

#include "../gate.h"
#include "fixture.h"

#define DRAIN_TIMEOUT_MS 60000

static struct fixture *dnvme_create_gate(struct kunit *test, const char *opts)
{
	struct fixture *fx = fixture_create(test, 1, opts);

	fx->with_epochs = true;
	return fx;
}

/* Send a message that takes an epoch, and trace it as @token(epoch). */
static int dnvme_send_epoch(struct fixture *fx, const char *verb, char token, u64 epoch)
{
	char text[40];
	int r;

	snprintf(text, sizeof(text), "%s %llu", verb, epoch);
	fixture_trace(fx, "%c(%llu)", token, epoch);
	r = fixture_message(fx, text);
	if (r < 0)
		fixture_trace_error(fx, r);
	return r;
}

static void dnvme_send_fence(struct fixture *fx, u64 epoch)
{
	if (dnvme_send_epoch(fx, "fence", 'F', epoch) == 1)
		fixture_trace_receipt(fx, strstr(fx->reply, " drained "));
}

static void dnvme_send_open(struct fixture *fx, u64 epoch)
{
	dnvme_send_epoch(fx, "open", 'O', epoch);
	fixture_flush_release(fx);
}

static void dnvme_send_drain(struct fixture *fx, unsigned int ms)
{
	char text[40];

	snprintf(text, sizeof(text), "drain %u", ms);
	KUNIT_EXPECT_EQ(fx->test, fixture_message(fx, text), 1);
	fixture_trace_receipt(fx, strstr(fx->reply, " drained "));
}

/* ---- A blocking fence, run from a work item ------------------------------ */

struct fence {
	struct work_struct work;
	struct fixture *fx;
	u64 epoch;
	struct completion done;
};

static void dnvme_fence_work(struct work_struct *work)
{
	struct fence *f = container_of(work, struct fence, work);
	struct dnvme_receipt receipt = { };
	const char *reason;

	if (!dnvme_gate_event(fixture_target(f->fx), DNVME_EV_FENCE, f->epoch, DRAIN_TIMEOUT_MS,
			      &receipt, &reason))
		fixture_trace_receipt(f->fx, receipt.drained);
	complete(&f->done);
}

static unsigned int dnvme_count_waiters(struct dnvme *d)
{
	struct list_head *entry;
	unsigned int waiting = 0;

	spin_lock_irq(&d->drain_wait.lock);
	list_for_each(entry, &d->drain_wait.head)
		waiting++;
	spin_unlock_irq(&d->drain_wait.lock);
	return waiting;
}

/* Wait until @nr fences are blocked, or until @f has returned unexpectedly. */
static void dnvme_wait_for_waiters(struct fence *f, unsigned int nr)
{
	while (dnvme_count_waiters(fixture_target(f->fx)) < nr && !completion_done(&f->done))
		usleep_range(100, 200);
}

/* Start a fence that will be the @nth concurrent waiter. */
static void dnvme_begin_fence(struct fence *f, struct fixture *fx, u64 epoch, unsigned int nth)
{
	f->fx = fx;
	f->epoch = epoch;
	init_completion(&f->done);
	INIT_WORK_ONSTACK(&f->work, dnvme_fence_work);
	fixture_trace(fx, "F(%llu)", epoch);
	queue_work(system_unbound_wq, &f->work);
	dnvme_wait_for_waiters(f, nth);
}

static void dnvme_end_fence(struct fence *f)
{
	flush_work(&f->work);
	destroy_work_on_stack(&f->work);
}

/* ---- The traces of gate.h ------------------------------------------------ */

static void dnvme_test_trace_drained(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");
	struct fence f;

	fixture_submit(fx, 1);
	dnvme_begin_fence(&f, fx, 2, 1);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_end_fence(&f);
	fixture_expect_trace(fx, "A(1) S F(2) C R");
}

static void dnvme_test_drained_after_the_last_of_several(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");
	struct fence f;

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	dnvme_begin_fence(&f, fx, 2, 1);
	fixture_complete(fx, 2, BLK_STS_OK);
	dnvme_wait_for_waiters(&f, 1);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_end_fence(&f);
	fixture_expect_trace(fx, "A(1) S A(1) S F(2) C C R");
}

static void dnvme_test_drained_twice(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");
	struct fence first, second;

	fixture_submit(fx, 1);
	dnvme_begin_fence(&first, fx, 2, 1);
	dnvme_begin_fence(&second, fx, 3, 2);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_end_fence(&first);
	dnvme_end_fence(&second);
	fixture_expect_trace(fx, "A(1) S F(2) F(3) C R R");
	KUNIT_EXPECT_EQ(test, fixture_target(fx)->epoch, 3);
}

static void dnvme_test_drained_by_errors_too(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");
	struct fence f;

	fixture_submit(fx, 1);
	dnvme_begin_fence(&f, fx, 2, 1);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	dnvme_end_fence(&f);
	fixture_expect_trace(fx, "A(1) S F(2) E X R");
}

static void dnvme_test_trace_closed(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");

	dnvme_send_fence(fx, 2);
	fixture_submit(fx, 1);
	fixture_expect_trace(fx, "F(2) R H");
}

static void dnvme_test_trace_undrained(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "drain_ms 0");

	fixture_submit(fx, 1);
	dnvme_send_fence(fx, 2);
	dnvme_send_drain(fx, 0);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_send_drain(fx, 0);
	fixture_expect_trace(fx, "A(1) S F(2) U U C R");
}

static void dnvme_test_trace_reopened(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");

	dnvme_send_fence(fx, 2);
	dnvme_send_open(fx, 3);
	fixture_submit(fx, 1);
	fixture_expect_trace(fx, "F(2) R O(3) A(3) S");
}

static void dnvme_test_trace_refused(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");

	dnvme_send_fence(fx, 2);
	fixture_submit(fx, 1);
	dnvme_send_open(fx, 3);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "fail_held"), 0);
	dnvme_send_open(fx, 3);
	fixture_expect_trace(fx, "F(2) R H O(3)=EBUSY X O(3)");
}

static void dnvme_test_trace_too_early(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "drain_ms 0");

	fixture_submit(fx, 1);
	dnvme_send_fence(fx, 2);
	dnvme_send_open(fx, 3);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_send_drain(fx, 0);
	dnvme_send_open(fx, 3);
	fixture_expect_trace(fx, "A(1) S F(2) U O(3)=EBUSY C R O(3)");
}

/* A bio that fails after a fence is held before it stops counting as in flight. */
static void dnvme_test_held_before_exit(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "drain_ms 0 hold_on_error");

	fixture_submit(fx, 1);
	dnvme_send_fence(fx, 2);
	fixture_complete(fx, 1, BLK_STS_IOERR);
	dnvme_send_drain(fx, 0);
	dnvme_send_open(fx, 3);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "fail_held"), 0);
	fixture_expect_trace(fx, "A(1) S F(2) U E H R O(3)=EBUSY X");
}

/* ---- Epochs, refusals, replies ------------------------------------------- */

static void dnvme_test_epochs_only_go_up(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");

	dnvme_send_fence(fx, 1);
	dnvme_send_fence(fx, 7);
	dnvme_send_fence(fx, 7);
	dnvme_send_open(fx, 6);
	dnvme_send_open(fx, 9);
	dnvme_send_open(fx, 9);
	dnvme_send_fence(fx, 8);
	fixture_expect_trace(fx,
			     "F(1)=ESTALE F(7) R F(7)=ESTALE O(6)=ESTALE O(9) O(9)=ESTALE F(8)=ESTALE");
	KUNIT_EXPECT_EQ(test, fixture_target(fx)->epoch, 9);
}

static void dnvme_test_refusals_of_a_live_gate(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "");

	fixture_send(fx, "fail_held");
	fixture_send(fx, "drain 0");
	fixture_send(fx, "release");
	fixture_expect_trace(fx, "fail_held=EINVAL drain 0=EBUSY release");
}

static void dnvme_test_refusals_of_a_fenced_gate(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "mode fenced");

	fixture_send(fx, "hold");
	fixture_send(fx, "release");
	fixture_send(fx, "fail_held");
	fixture_expect_trace(fx, "hold=EBUSY release=EBUSY fail_held");
}

static void dnvme_test_refusals_of_a_standby(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 0, "");

	fixture_send(fx, "release");
	fixture_send(fx, "open 2");
	fixture_send(fx, "leg 0 hold");
	fixture_send(fx, "fence 2");
	fixture_send(fx, "open 3");
	fixture_expect_trace(fx,
			     "release=ENXIO open 2=ENXIO leg 0 hold=EINVAL fence 2 open 3=ENXIO");
}

static void dnvme_test_invalid_messages(struct kunit *test)
{
	static const char * const wrong[] = {
		"fences 2", "fence", "fence 2 3 4", "fence 2 x", "fence 2 600001", "fence x",
		"fence -1", "hold 1", "drain", "drain 600001", "leg", "leg 0", "leg 0 hold now",
		"leg 1 hold", "leg x hold", "leg 0 open",
	};
	struct fixture *fx = dnvme_create_gate(test, "");
	int i;

	for (i = 0; i < ARRAY_SIZE(wrong); i++)
		KUNIT_EXPECT_EQ_MSG(test, fixture_message(fx, wrong[i]), -EINVAL, "%s", wrong[i]);
	KUNIT_EXPECT_EQ(test, fixture_target(fx)->epoch, 1);
	KUNIT_EXPECT_EQ(test, fixture_target(fx)->state, DNVME_LIVE);
}

static void dnvme_test_receipt_reports_counts(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "drain_ms 0");

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	KUNIT_ASSERT_EQ(test, fixture_message(fx, "fence 5"), 1);
	KUNIT_EXPECT_TRUE_MSG(test, strstarts(fx->reply, "5 undrained 2 0 "), "%s",
			      fx->reply);

	fixture_submit(fx, 3);
	fixture_complete(fx, 1, BLK_STS_OK);
	fixture_complete(fx, 2, BLK_STS_OK);
	KUNIT_ASSERT_EQ(test, fixture_message(fx, "drain 0"), 1);
	KUNIT_EXPECT_TRUE_MSG(test, strstarts(fx->reply, "5 drained 0 1 "), "%s",
			      fx->reply);
}

static void dnvme_test_last_completion_updates_receipt(struct kunit *test)
{
	struct fixture *fx = dnvme_create_gate(test, "drain_ms 0");

	fixture_submit(fx, 1);
	dnvme_send_fence(fx, 2);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "2 F undrained 1 0 1 F 1 0 0");
	fixture_complete(fx, 1, BLK_STS_OK);
	flush_delayed_work(&fixture_target(fx)->event_work);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "2 F drained 0 0 1 F 0 0 0");
}

static struct kunit_case gate_cases[] = {
	KUNIT_CASE(dnvme_test_trace_drained),
	KUNIT_CASE(dnvme_test_drained_after_the_last_of_several),
	KUNIT_CASE(dnvme_test_drained_twice),
	KUNIT_CASE(dnvme_test_drained_by_errors_too),
	KUNIT_CASE(dnvme_test_trace_closed),
	KUNIT_CASE(dnvme_test_trace_undrained),
	KUNIT_CASE(dnvme_test_trace_reopened),
	KUNIT_CASE(dnvme_test_trace_refused),
	KUNIT_CASE(dnvme_test_trace_too_early),
	KUNIT_CASE(dnvme_test_held_before_exit),
	KUNIT_CASE(dnvme_test_epochs_only_go_up),
	KUNIT_CASE(dnvme_test_refusals_of_a_live_gate),
	KUNIT_CASE(dnvme_test_refusals_of_a_fenced_gate),
	KUNIT_CASE(dnvme_test_refusals_of_a_standby),
	KUNIT_CASE(dnvme_test_invalid_messages),
	KUNIT_CASE(dnvme_test_receipt_reports_counts),
	KUNIT_CASE(dnvme_test_last_completion_updates_receipt),
	{ }
};

static struct kunit_suite gate_suite = {
	.name = "dnvme-gate",
	.test_cases = gate_cases,
};

kunit_test_suite(gate_suite);
