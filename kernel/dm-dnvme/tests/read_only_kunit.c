// SPDX-License-Identifier: GPL-2.0-only
/*
 * The option read_only.
 */

#include <kunit/test.h>

#include "fixture.h"

static void dnvme_test_modifications_fail(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "read_only hold_on_error");

	fixture_submit(fx, 1);
	fixture_submit_op(fx, 2, REQ_OP_DISCARD);
	fixture_submit_op(fx, 3, REQ_OP_WRITE_ZEROES);
	fixture_submit_op(fx, 4, REQ_OP_SECURE_ERASE);
	fixture_expect_trace(fx, "X1 X2 X3 X4");
	KUNIT_EXPECT_STREQ(test, fixture_status(fx), "1 L - 0 0 1 L 0 0 0");
}

static void dnvme_test_reads_and_flushes_succeed(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 1, "read_only");

	fixture_submit_op(fx, 1, REQ_OP_READ);
	fixture_submit_op(fx, 2, REQ_OP_WRITE | REQ_PREFLUSH);
	fixture_complete(fx, 1, BLK_STS_OK);
	fixture_complete(fx, 2, BLK_STS_OK);
	fixture_expect_trace(fx, "A1 S1 A2 S2 C1 C2");
}

static void dnvme_test_writes_are_never_held(struct kunit *test)
{
	struct fixture *fx = fixture_create(test, 0, "write_through read_only");

	fixture_submit(fx, 1);
	fixture_submit_op(fx, 2, REQ_OP_DISCARD);
	fixture_submit_op(fx, 3, REQ_OP_READ);
	fixture_expect_trace(fx, "X1 X2 H3");
}

static struct kunit_case read_only_cases[] = {
	KUNIT_CASE(dnvme_test_modifications_fail),
	KUNIT_CASE(dnvme_test_reads_and_flushes_succeed),
	KUNIT_CASE(dnvme_test_writes_are_never_held),
	{ }
};

static struct kunit_suite read_only_suite = {
	.name = "dnvme-read-only",
	.test_cases = read_only_cases,
};

kunit_test_suite(read_only_suite);
