// SPDX-License-Identifier: GPL-2.0-only
/*
 * Which writes get FUA with thin_block. All bios of the fixture are in the
 * first block.
 */

#include <kunit/test.h>

#include "../thin.h"
#include "fixture.h"

static struct fixture *dnvme_create_thin(struct kunit *test)
{
	return fixture_create(test, 1, "write_through thin_block 128");
}

static bool dnvme_has_fua(struct fixture *fx, unsigned int number)
{
	return fx->tbio[number - 1].tio.clone.bi_opf & REQ_FUA;
}

static bool dnvme_write_gets_fua(struct fixture *fx, unsigned int number)
{
	bool fua;

	fixture_submit(fx, number);
	fua = dnvme_has_fua(fx, number);
	fixture_complete(fx, number, BLK_STS_OK);
	return fua;
}

static void dnvme_test_only_the_first_write_has_fua(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);

	KUNIT_EXPECT_TRUE(test, dnvme_write_gets_fua(fx, 1));
	KUNIT_EXPECT_FALSE(test, dnvme_write_gets_fua(fx, 2));
	fixture_expect_trace(fx, "A1 S1 C1 A2 S2 C2");
}

static void dnvme_test_only_a_success_commits(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);

	fixture_submit(fx, 1);
	fixture_submit(fx, 2);
	KUNIT_EXPECT_TRUE(test, dnvme_has_fua(fx, 2));
	fixture_complete(fx, 1, BLK_STS_IOERR);
	fixture_complete(fx, 2, BLK_STS_IOERR);
	KUNIT_EXPECT_TRUE(test, dnvme_write_gets_fua(fx, 3));
}

static void dnvme_test_discard_during_a_first_write(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);

	fixture_submit(fx, 1);
	fixture_submit_op(fx, 2, REQ_OP_DISCARD);
	fixture_complete(fx, 2, BLK_STS_OK);
	fixture_complete(fx, 1, BLK_STS_OK);
	KUNIT_EXPECT_TRUE(test, dnvme_write_gets_fua(fx, 3));
	KUNIT_EXPECT_FALSE(test, dnvme_write_gets_fua(fx, 4));
}

static void dnvme_test_first_write_during_a_discard(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);

	fixture_submit_op(fx, 1, REQ_OP_DISCARD);
	KUNIT_EXPECT_TRUE(test, dnvme_write_gets_fua(fx, 2));
	fixture_complete(fx, 1, BLK_STS_OK);
	KUNIT_EXPECT_TRUE(test, dnvme_write_gets_fua(fx, 3));
}

static void dnvme_test_rewrite_is_repeated_after_a_discard(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);

	dnvme_write_gets_fua(fx, 1);
	fixture_submit(fx, 2);
	fixture_submit_op(fx, 3, REQ_OP_DISCARD);
	fixture_complete(fx, 3, BLK_STS_OK);
	fixture_complete(fx, 2, BLK_STS_OK);
	flush_workqueue(dnvme_thin_wq);
	KUNIT_EXPECT_FALSE(test, fx->tbio[1].ended);
	KUNIT_EXPECT_TRUE(test, dnvme_has_fua(fx, 2));
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 L - 1 0 1 L 1 0 0");
	fixture_complete(fx, 2, BLK_STS_OK);
	KUNIT_EXPECT_TRUE(test, fx->tbio[1].ended);
}

static void dnvme_test_bios_that_were_not_sent_are_forgotten(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);
	struct dnvme_thin *thin = &fixture_target(fx)->leg->thin;

	fixture_send(fx, "hold");
	fixture_submit(fx, 1);
	fixture_send(fx, "fail_held");
	fixture_submit_op(fx, 2, REQ_OP_DISCARD);
	fixture_send(fx, "fail_held");
	fixture_suspend(fx, true);
	fixture_submit(fx, 3);
	KUNIT_EXPECT_TRUE(test, list_empty(&thin->writes));
	KUNIT_EXPECT_TRUE(test, list_empty(&thin->unmaps));
}

static void dnvme_test_write_in_flight_prevents_the_lock(struct kunit *test)
{
	struct fixture *fx = dnvme_create_thin(test);
	struct dnvme_leg *leg = fixture_target(fx)->leg;
	struct bio_list waiting;

	fixture_submit(fx, 1);
	KUNIT_EXPECT_FALSE(test, dnvme_thin_trylock(leg, 0, 2));
	KUNIT_EXPECT_TRUE(test, dnvme_thin_trylock(leg, 1, 2));
	dnvme_thin_unlock(leg, &waiting);
	KUNIT_EXPECT_TRUE(test, bio_list_empty(&waiting));
	fixture_complete(fx, 1, BLK_STS_OK);
}

static struct kunit_case thin_cases[] = {
	KUNIT_CASE(dnvme_test_only_the_first_write_has_fua),
	KUNIT_CASE(dnvme_test_only_a_success_commits),
	KUNIT_CASE(dnvme_test_discard_during_a_first_write),
	KUNIT_CASE(dnvme_test_first_write_during_a_discard),
	KUNIT_CASE(dnvme_test_rewrite_is_repeated_after_a_discard),
	KUNIT_CASE(dnvme_test_bios_that_were_not_sent_are_forgotten),
	KUNIT_CASE(dnvme_test_write_in_flight_prevents_the_lock),
	{ }
};

static struct kunit_suite thin_suite = {
	.name = "dnvme-thin",
	.test_cases = thin_cases,
};

kunit_test_suite(thin_suite);
