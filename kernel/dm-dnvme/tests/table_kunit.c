// SPDX-License-Identifier: GPL-2.0-only
/*
 * Complete table lines: the parsed values, the error messages, and printing a
 * line as it was loaded.
 */

#include <kunit/test.h>
#include <linux/prandom.h>

#include "../table.h"
#include "words.h"

#define SEED 22

static struct dnvme_spec *dnvme_new_spec(struct kunit *test)
{
	struct dnvme_spec *spec = kunit_kzalloc(test, sizeof(*spec), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, spec);
	return spec;
}

static int dnvme_parse_line(struct kunit *test, struct dnvme_spec *spec, sector_t len,
			    const char *line, char **error)
{
	unsigned int argc;
	char **argv = split_words(test, line, &argc);

	*error = NULL;
	return dnvme_table_parse(spec, len, argc, argv, error);
}

static void dnvme_test_gate(struct kunit *test)
{
	struct dnvme_spec *spec = dnvme_new_spec(test);
	char *error;

	KUNIT_ASSERT_EQ(test, dnvme_parse_line(test, spec, 1001,
					       "18446744073709551615 8 1 7:0 5 1 hold_on_error",
					       &error), 0);
	KUNIT_EXPECT_EQ(test, spec->epoch, U64_MAX);
	KUNIT_EXPECT_EQ(test, spec->chunk_sectors, 8);
	KUNIT_EXPECT_EQ(test, spec->nr_legs, 1);
	KUNIT_EXPECT_STREQ(test, spec->leg[0].dev, "7:0");
	KUNIT_EXPECT_EQ(test, spec->leg[0].offset, 5);
	KUNIT_EXPECT_TRUE(test, dnvme_option_given(&spec->opts, DNVME_OPTION_HOLD_ON_ERROR));
}

static void dnvme_test_stripe(struct kunit *test)
{
	struct dnvme_spec *spec = dnvme_new_spec(test);
	char *error;

	KUNIT_ASSERT_EQ(test,
			dnvme_parse_line(test, spec, 3 * 16, "0 16 3 a 1 b 2 a 18014398509481983 0",
					 &error), 0);
	KUNIT_EXPECT_EQ(test, spec->nr_legs, 3);
	KUNIT_EXPECT_STREQ(test, spec->leg[1].dev, "b");
	KUNIT_EXPECT_EQ(test, spec->leg[1].offset, 2);
	KUNIT_EXPECT_STREQ(test, spec->leg[2].dev, "a");
	KUNIT_EXPECT_EQ(test, spec->leg[2].offset, 18014398509481983ULL);
}

static void dnvme_test_standby(struct kunit *test)
{
	struct dnvme_spec *spec = dnvme_new_spec(test);
	char *error;

	KUNIT_ASSERT_EQ(test, dnvme_parse_line(test, spec, 2048, "3 2097152 0 0", &error), 0);
	KUNIT_EXPECT_EQ(test, spec->epoch, 3);
	KUNIT_EXPECT_EQ(test, spec->chunk_sectors, 2097152);
	KUNIT_EXPECT_EQ(test, spec->nr_legs, 0);
	KUNIT_EXPECT_EQ(test, spec->opts.mode, DNVME_HELD);
}

/* ---- Refusals ------------------------------------------------------------ */

struct refusal {
	const char *line;
	const char *error;
};

#define TOO_SHORT "Not enough arguments: expected <epoch> <chunk> <#legs> ... <#opts>"
#define BAD_EPOCH "Invalid epoch: expected a decimal number below 2^64"
#define BAD_CHUNK "Invalid chunk size: expected a power of two from 8 to 2097152 sectors"
#define BAD_COUNT "Invalid number of legs: expected 0 to 64"
#define BAD_OFFSET "Invalid leg offset: expected a sector number"
#define NO_LEGS "Not enough legs: expected <dev> <offset> for each"
#define BAD_OPTS "Invalid or missing number of option arguments after the legs"

/* All targets are 64 sectors long. */
static const struct refusal refusals[] = {
	{ "", TOO_SHORT },
	{ "1 8 0", TOO_SHORT },
	{ "-1 8 1 a 0 0", BAD_EPOCH },
	{ "18446744073709551616 8 1 a 0 0", BAD_EPOCH },
	{ "one 8 1 a 0 0", BAD_EPOCH },
	{ "1 4 1 a 0 0", BAD_CHUNK },
	{ "1 24 1 a 0 0", BAD_CHUNK },
	{ "1 0 1 a 0 0", BAD_CHUNK },
	{ "1 4194304 1 a 0 0", BAD_CHUNK },
	{ "1 4294967304 1 a 0 0", BAD_CHUNK },
	{ "1 8 65 a 0 0", BAD_COUNT },
	{ "1 8 -1 a 0 0", BAD_COUNT },
	{ "1 8 4294967297 a 0 0", BAD_COUNT },
	{ "1 8 3 a 0 b 0 c 0 0", "Target length is not a multiple of legs times chunk size" },
	{ "1 64 2 a 0 b 0 0", "Target length is not a multiple of legs times chunk size" },
	{ "1 8 2 a 0 b", NO_LEGS },
	{ "1 8 1 0", NO_LEGS },
	{ "1 8 1 a -1 0", BAD_OFFSET },
	{ "1 8 1 a 1k 0", BAD_OFFSET },
	{ "1 8 1 a 18014398509481984 0", BAD_OFFSET },
	{ "1 8 2 a 0 b x 0", BAD_OFFSET },
	{ "1 8 2 a 0 b 0", BAD_OPTS },
	{ "1 8 1 a 0 hold_on_error", BAD_OPTS },
	{ "1 8 1 a 0 2 hold_on_error", "Fewer option arguments than <#opts>" },
	{ "1 8 1 a 0 0 hold_on_error", "More option arguments than <#opts>" },
	{ "1 8 1 a 0 1 nonsense", "Unknown option" },
};

static void dnvme_refusal_name(const struct refusal *refusal, char *name)
{
	strscpy(name, refusal->line, KUNIT_PARAM_DESC_SIZE);
}

KUNIT_ARRAY_PARAM(refusal, refusals, dnvme_refusal_name);

static void dnvme_test_refused_with_its_reason(struct kunit *test)
{
	const struct refusal *refusal = test->param_value;
	char *error;

	KUNIT_EXPECT_EQ(test,
			dnvme_parse_line(test, dnvme_new_spec(test), 64, refusal->line, &error),
			-EINVAL);
	KUNIT_EXPECT_STREQ(test, error, refusal->error);
}

/* ---- Round trip ---------------------------------------------------------- */

static u64 dnvme_random_u64(struct rnd_state *rnd)
{
	u64 low = prandom_u32_state(rnd);

	return (u64)prandom_u32_state(rnd) << 32 | low;
}

static void dnvme_add_legs(char *line, unsigned int nr_legs, struct rnd_state *rnd)
{
	while (nr_legs--)
		line_add(line, " %u:%u %llu", prandom_u32_state(rnd) % 512,
			 prandom_u32_state(rnd) % (1 << 20), dnvme_random_u64(rnd) >> 10);
}

/* Generate a table line, and return a valid target length for it. */
static sector_t dnvme_generate_line(char *line, struct rnd_state *rnd)
{
	static const char * const opts[] = {
		"0", "1 write_through", "2 mode fenced", "3 drain_ms 7 write_through",
	};
	unsigned int nr_legs = prandom_u32_state(rnd) % (DNVME_LEGS_MAX + 1);
	unsigned int chunk = DNVME_CHUNK_SECTORS_MIN << prandom_u32_state(rnd) % 19;

	line[0] = '\0';
	line_add(line, "%llu %u %u", dnvme_random_u64(rnd) >> prandom_u32_state(rnd) % 64, chunk,
		 nr_legs);
	dnvme_add_legs(line, nr_legs, rnd);
	line_add(line, " %s", opts[prandom_u32_state(rnd) % ARRAY_SIZE(opts)]);
	return (sector_t)nr_legs * chunk * (1 + prandom_u32_state(rnd) % 1000);
}

static void dnvme_check_round_trip(struct kunit *test, const char *line, sector_t len)
{
	char *printed = kunit_kzalloc(test, LINE_MAX_LEN, GFP_KERNEL);
	struct dnvme_spec *spec = dnvme_new_spec(test);
	char *error;

	KUNIT_ASSERT_NOT_NULL(test, printed);
	KUNIT_ASSERT_EQ_MSG(test, dnvme_parse_line(test, spec, len, line, &error), 0, "%s: %s",
			    line, error);
	KUNIT_EXPECT_EQ(test, dnvme_table_emit(spec, printed, LINE_MAX_LEN), strlen(line));
	KUNIT_EXPECT_STREQ(test, printed, line);
}

static void dnvme_test_generated_lines_print_as_given(struct kunit *test)
{
	char *line = kunit_kzalloc(test, LINE_MAX_LEN, GFP_KERNEL);
	struct rnd_state rnd;
	sector_t len;
	int i;

	KUNIT_ASSERT_NOT_NULL(test, line);
	prandom_seed_state(&rnd, SEED);
	for (i = 0; i < 100; i++) {
		len = dnvme_generate_line(line, &rnd);
		dnvme_check_round_trip(test, line, len);
	}
}

static struct kunit_case table_cases[] = {
	KUNIT_CASE(dnvme_test_gate),
	KUNIT_CASE(dnvme_test_stripe),
	KUNIT_CASE(dnvme_test_standby),
	KUNIT_CASE_PARAM(dnvme_test_refused_with_its_reason, refusal_gen_params),
	KUNIT_CASE(dnvme_test_generated_lines_print_as_given),
	{ }
};

static struct kunit_suite table_suite = {
	.name = "dnvme-table",
	.test_cases = table_cases,
};

kunit_test_suite(table_suite);
