// SPDX-License-Identifier: GPL-2.0-only
/*
 * The pause: the traces of pause.h, and its effect on thin legs. All bios of the
 * fixture are in the first thin block.
 */

#include <kunit/test.h>
#include <linux/delay.h>
#include <linux/kthread.h>
#include <linux/sched.h>

#include "../thin.h"
#include "fixture.h"

#define WAIT_LIMIT (20 * HZ)
#define THIN "write_through thin_block 128"

static int dnvme_pause_for(struct fixture *fx, struct task_struct *owner)
{
	char text[32];

	snprintf(text, sizeof(text), "pause %d", task_tgid_vnr(owner));
	return fixture_message(fx, text);
}

static void dnvme_pause(struct fixture *fx)
{
	fixture_trace(fx, "pause");
	KUNIT_ASSERT_EQ(fx->test, dnvme_pause_for(fx, current), 0);
}

static void dnvme_wait_for_status(struct fixture *fx, const char *word, bool present)
{
	unsigned long deadline = jiffies + WAIT_LIMIT;

	while (!!strstr(fixture_status(fx), word) != present) {
		KUNIT_ASSERT_TRUE_MSG(fx->test, time_before(jiffies, deadline), "%s", fx->reply);
		msleep(20);
	}
	fixture_flush_release(fx);
}

static bool dnvme_has_fua(struct fixture *fx, unsigned int number)
{
	return fx->tbio[number - 1].tio.clone.bi_opf & REQ_FUA;
}

static void dnvme_test_trace_unpaused(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	dnvme_pause(fx);
	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 H - 0 2 1 H 0 2 0 paused");
	fixture_send(fx, "unpause");
	fixture_flush_release(fx);
	fixture_send(fx, "unpause");
	fixture_expect_trace(fx, "pause H1 H2 unpause S1 S2 unpause=ETIMEDOUT");
}

static int dnvme_idle_thread(void *unused)
{
	return 0;
}

static void dnvme_test_trace_lapsed_by_exit(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");
	struct task_struct *owner = kthread_create(dnvme_idle_thread, NULL, "dnvme-owner");

	KUNIT_ASSERT_FALSE(test, IS_ERR(owner));
	KUNIT_EXPECT_EQ(test, dnvme_pause_for(fx, owner), 0);
	fixture_submit(fx, 1);
	flush_delayed_work(&fixture_target(fx)->pause.work);
	fixture_flush_release(fx);
	fixture_trace(fx, "exit");
	kthread_stop(owner);
	dnvme_wait_for_status(fx, "paused", false);
	fixture_send(fx, "unpause");
	fixture_expect_trace(fx, "H1 exit S1 unpause=ETIMEDOUT");
}

static void dnvme_test_trace_lapsed_by_limit(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	dnvme_pause(fx);
	fixture_submit(fx, 1);
	fixture_send(fx, "unpause 600000");
	flush_delayed_work(&fixture_target(fx)->pause.work);
	fixture_submit(fx, 2);
	fixture_send(fx, "unpause 50");
	/* This does not extend the limit. It fails if the pause has already lapsed. */
	fixture_message(fx, "unpause 600000");
	dnvme_wait_for_status(fx, "paused", false);
	fixture_send(fx, "unpause 1");
	fixture_expect_trace(fx, "pause H1 unpause 600000 H2 unpause 50 S1 S2 unpause 1=ETIMEDOUT");

	dnvme_pause(fx);
	flush_delayed_work(&fixture_target(fx)->pause.work);
	KUNIT_EXPECT_EQ_MSG(test, fixture_message(fx, "unpause"), 0, "the old limit has applied");
}

static void dnvme_test_trace_fenced(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	dnvme_pause(fx);
	fixture_submit(fx, 1);
	fixture_send(fx, "fence 2");
	fixture_send(fx, "unpause");
	fixture_expect_trace(fx, "pause H1 fence 2 unpause=ETIMEDOUT");
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "2 F drained 0 1 1 F 0 1 0");
}

static void dnvme_test_trace_suspended(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");
	unsigned int number;

	for (number = 1; number <= 2; number++) {
		dnvme_pause(fx);
		fixture_submit(fx, number);
		fixture_suspend(fx, number == 2);
		fixture_flush_release(fx);
		KUNIT_EXPECT_EQ(test, dnvme_pause_for(fx, current), -EBUSY);
		fixture_complete(fx, number, BLK_STS_OK);
		fixture_resume(fx);
	}
	fixture_expect_trace(fx,
			     "pause H1 suspend S1 C1 resume pause H2 suspend(noflush) S2 C2 resume");
}

static void dnvme_test_other_messages_do_not_resume(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	dnvme_pause(fx);
	fixture_submit(fx, 1);
	KUNIT_EXPECT_EQ(test, dnvme_pause_for(fx, current), -EBUSY);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "release"), -EBUSY);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "open 2"), -EBUSY);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "hold"), -EBUSY);
	fixture_send(fx, "leg 0 release");
	fixture_send(fx, "fail_none");
	fixture_flush_release(fx);
	fixture_send(fx, "fail_all");
	fixture_expect_trace(fx, "pause H1 leg 0 release fail_none fail_all X1");
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 H - 0 0 1 H 0 0 0 fail_all paused");
}

static void dnvme_test_refused_messages(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "");

	KUNIT_EXPECT_EQ(test, fixture_message(fx, "pause"), -EINVAL);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "pause -1"), -EINVAL);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "pause 0"), -ESRCH);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "pause 4294967297"), -ESRCH);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "unpause 0"), -EINVAL);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "unpause 600001"), -EINVAL);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "unpause 1 1"), -EINVAL);
	fixture_send(fx, "hold");
	KUNIT_EXPECT_EQ(test, dnvme_pause_for(fx, current), -EBUSY);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "unpause"), -ETIMEDOUT);
	KUNIT_EXPECT_EQ(test, fixture_message(fx, "unpause 1"), -ETIMEDOUT);
}

static void dnvme_test_held_rewrite_is_repeated_with_fua(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, THIN);

	fixture_submit(fx, 1);
	fixture_complete(fx, 1, BLK_STS_OK);
	dnvme_pause(fx);
	fixture_submit(fx, 2);
	fixture_send(fx, "unpause");
	fixture_flush_release(fx);
	KUNIT_EXPECT_FALSE(test, dnvme_has_fua(fx, 2));
	fixture_complete(fx, 2, BLK_STS_OK);
	flush_workqueue(dnvme_thin_wq);
	KUNIT_EXPECT_FALSE(test, fx->tbio[1].ended);
	KUNIT_EXPECT_TRUE(test, dnvme_has_fua(fx, 2));
	fixture_complete(fx, 2, BLK_STS_OK);
	KUNIT_EXPECT_TRUE(test, fx->tbio[1].ended);
}

static void dnvme_test_write_that_outlasts_a_pause_commits_nothing(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, THIN);

	fixture_submit(fx, 1);
	dnvme_pause(fx);
	fixture_send(fx, "fence 2 0");
	fixture_complete(fx, 1, BLK_STS_OK);
	KUNIT_EXPECT_FALSE(test, dnvme_thin_is_committed(fixture_target(fx)->leg, 0));
}

/* The fixture treats the I/O of a preallocation as probes. */
static void dnvme_wait_for_probes(struct fixture *fx, unsigned int probes)
{
	unsigned long deadline = jiffies + WAIT_LIMIT;

	while (fixture_probes(fx) < probes && time_before(jiffies, deadline))
		msleep(20);
}

static void dnvme_test_declaration_does_not_survive_a_pause(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, THIN " preallocate");
	struct dnvme_leg *leg = fixture_target(fx)->leg;

	fixture_send(fx, "preallocated 0 1024");
	dnvme_wait_for_probes(fx, 1);
	dnvme_pause(fx);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 H - 1 0 1 H 1 0 0 paused preallocation R");
	fixture_send(fx, "unpause");
	fixture_complete_probe(fx, BLK_STS_OK);
	flush_delayed_work(&leg->prealloc_work);
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 L - 0 0 1 L 0 0 0 preallocation -");
	KUNIT_EXPECT_FALSE(test, dnvme_thin_is_committed(leg, 0));
}

/* A batch that wrote zeroes to the block could overwrite the rewrite. */
static void dnvme_test_preallocation_avoids_a_held_rewrite(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, THIN " preallocate");

	fixture_send(fx, "preallocated 0 1024");
	dnvme_wait_for_probes(fx, 1);
	fixture_complete_probe(fx, BLK_STS_OK);
	dnvme_wait_for_status(fx, "preallocation C", true);
	dnvme_pause(fx);
	fixture_submit(fx, 1);
	fixture_send(fx, "unpause");
	fixture_flush_release(fx);

	fixture_send(fx, "preallocate 0 0");
	dnvme_wait_for_probes(fx, 1);
	KUNIT_ASSERT_EQ(test, fixture_probes(fx), 1);
	KUNIT_EXPECT_TRUE(test, bio_list_peek(&fx->probes)->bi_opf & REQ_PREFLUSH);
	fixture_complete_probe(fx, BLK_STS_OK);
	dnvme_wait_for_status(fx, "preallocation E", true);
	KUNIT_EXPECT_FALSE(test, dnvme_thin_is_committed(fixture_target(fx)->leg, 0));
	fixture_complete(fx, 1, BLK_STS_IOERR);
}

static struct kunit_case pause_cases[] = {
	KUNIT_CASE(dnvme_test_trace_unpaused),
	KUNIT_CASE(dnvme_test_trace_lapsed_by_exit),
	KUNIT_CASE(dnvme_test_trace_lapsed_by_limit),
	KUNIT_CASE(dnvme_test_trace_fenced),
	KUNIT_CASE(dnvme_test_trace_suspended),
	KUNIT_CASE(dnvme_test_other_messages_do_not_resume),
	KUNIT_CASE(dnvme_test_refused_messages),
	KUNIT_CASE(dnvme_test_held_rewrite_is_repeated_with_fua),
	KUNIT_CASE(dnvme_test_write_that_outlasts_a_pause_commits_nothing),
	KUNIT_CASE(dnvme_test_declaration_does_not_survive_a_pause),
	KUNIT_CASE(dnvme_test_preallocation_avoids_a_held_rewrite),
	{ }
};

static struct kunit_suite pause_suite = {
	.name = "dnvme-pause",
	.test_cases = pause_cases,
};

kunit_test_suite(pause_suite);
