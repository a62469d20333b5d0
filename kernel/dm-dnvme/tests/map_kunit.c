// SPDX-License-Identifier: GPL-2.0-only
/*
 * Stripe arithmetic. Small targets are checked against a model that assigns
 * chunks one by one, and large targets against the inverse mapping.
 */

#include <kunit/test.h>
#include <linux/blk_types.h>
#include <linux/prandom.h>

#include "../map.h"

#define SEED 20

#define TIB_SECTORS ((sector_t)1 << (40 - SECTOR_SHIFT))

/* The model: the location of each sector of a small target. */
struct model {
	u32 nr_legs;
	u32 chunk;
	sector_t len;
	struct dnvme_location *loc;
};

static struct rnd_state rnd;

static u32 dnvme_random_below(u32 bound)
{
	return prandom_u32_state(&rnd) % bound;
}

static sector_t dnvme_random_sector(sector_t bound)
{
	u64 low = prandom_u32_state(&rnd);

	return ((u64)prandom_u32_state(&rnd) << 32 | low) % bound;
}

static int dnvme_seed_random(struct kunit *test)
{
	prandom_seed_state(&rnd, SEED);
	return 0;
}

/* Assign one chunk to each leg in turn, sector by sector. */
static void dnvme_fill_model(struct model *model)
{
	sector_t sector = 0, row = 0;
	u32 leg, i;

	for (; sector < model->len; row += model->chunk)
		for (leg = 0; leg < model->nr_legs; leg++)
			for (i = 0; i < model->chunk; i++)
				model->loc[sector++] = (struct dnvme_location){ leg, row + i };
}

static void dnvme_make_model(struct kunit *test, struct model *model, struct dnvme_geometry *geo)
{
	model->nr_legs = 1 + dnvme_random_below(64);
	model->chunk = 8U << dnvme_random_below(4);
	model->len = (sector_t)model->nr_legs * model->chunk * (1 + dnvme_random_below(5));
	model->loc = kunit_kcalloc(test, model->len, sizeof(*model->loc), GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, model->loc);
	dnvme_fill_model(model);
	dnvme_geometry_init(geo, model->nr_legs, model->chunk, model->len);
}

static bool dnvme_same_location(struct dnvme_location a, struct dnvme_location b)
{
	return a.leg == b.leg && a.sector == b.sector;
}

static void dnvme_check_sectors(struct kunit *test, const struct model *model,
				const struct dnvme_geometry *geo)
{
	struct dnvme_location loc;
	sector_t sector;

	for (sector = 0; sector < model->len; sector++) {
		loc = dnvme_map_sector(geo, sector);
		if (dnvme_same_location(loc, model->loc[sector]))
			continue;
		KUNIT_FAIL(test, "%u legs, chunk %u: sector %llu is at leg %u sector %llu",
			   model->nr_legs, model->chunk, sector, loc.leg, loc.sector);
		return;
	}
}

static void dnvme_test_sectors_match_model(struct kunit *test)
{
	struct dnvme_geometry geo;
	struct model model;
	int i;

	for (i = 0; i < 40; i++) {
		dnvme_make_model(test, &model, &geo);
		KUNIT_EXPECT_EQ(test, geo.leg_len * model.nr_legs, model.len);
		dnvme_check_sectors(test, &model, &geo);
		kunit_kfree(test, model.loc);
	}
}

/* Use the model to compute the part of a range that is on @leg. */
static struct dnvme_extent dnvme_count_range(const struct model *model, u32 leg, sector_t start,
					     sector_t len)
{
	struct dnvme_extent extent = { };
	sector_t sector;

	for (sector = start; sector < start + len; sector++) {
		if (model->loc[sector].leg != leg)
			continue;
		if (!extent.len)
			extent.start = model->loc[sector].sector;
		extent.len++;
	}
	return extent;
}

static void dnvme_check_range(struct kunit *test, const struct model *model,
			      const struct dnvme_geometry *geo)
{
	sector_t start = dnvme_random_sector(model->len);
	sector_t len = 1 + dnvme_random_sector(model->len - start);
	struct dnvme_extent extent, counted;
	u32 leg;

	for (leg = 0; leg < model->nr_legs; leg++) {
		extent = dnvme_map_range(geo, leg, start, len);
		counted = dnvme_count_range(model, leg, start, len);
		KUNIT_EXPECT_EQ_MSG(test, extent.len, counted.len,
				    "%u legs, chunk %u, leg %u of %llu + %llu",
				    model->nr_legs, model->chunk, leg, start, len);
		if (counted.len)
			KUNIT_EXPECT_EQ(test, extent.start, counted.start);
	}
}

static void dnvme_test_ranges_match_model(struct kunit *test)
{
	struct dnvme_geometry geo;
	struct model model;
	int i, k;

	for (i = 0; i < 15; i++) {
		dnvme_make_model(test, &model, &geo);
		for (k = 0; k < 5; k++)
			dnvme_check_range(test, &model, &geo);
		kunit_kfree(test, model.loc);
	}
}

/* Pick a random geometry and return its largest length of at most @bound sectors. */
static sector_t dnvme_make_large(struct dnvme_geometry *geo, sector_t bound)
{
	u32 nr_legs = 1 + dnvme_random_below(64);
	u32 chunk = 8U << dnvme_random_below(19);
	sector_t len = bound - bound % ((sector_t)nr_legs * chunk);

	dnvme_geometry_init(geo, nr_legs, chunk, len);
	return len;
}

static sector_t dnvme_inverse(const struct dnvme_geometry *geo, struct dnvme_location loc)
{
	sector_t row = loc.sector / geo->chunk_sectors;

	return (row * geo->nr_legs + loc.leg) * geo->chunk_sectors +
	       loc.sector % geo->chunk_sectors;
}

static void dnvme_check_inverse(struct kunit *test, const struct dnvme_geometry *geo,
				sector_t sector)
{
	struct dnvme_location loc = dnvme_map_sector(geo, sector);

	KUNIT_EXPECT_LT(test, loc.leg, geo->nr_legs);
	KUNIT_EXPECT_LT(test, loc.sector, geo->leg_len);
	KUNIT_EXPECT_EQ_MSG(test, dnvme_inverse(geo, loc), sector, "%u legs, chunk %u",
			    geo->nr_legs, geo->chunk_sectors);
}

static void dnvme_test_mapping_has_an_inverse_on_large_targets(struct kunit *test)
{
	struct dnvme_geometry geo;
	sector_t len;
	int i, k;

	for (i = 0; i < 200; i++) {
		len = dnvme_make_large(&geo, (16 + dnvme_random_sector(1000000)) * TIB_SECTORS);
		dnvme_check_inverse(test, &geo, 0);
		dnvme_check_inverse(test, &geo, len - 1);
		for (k = 0; k < 50; k++)
			dnvme_check_inverse(test, &geo, dnvme_random_sector(len));
	}
}

/* The extents must cover each sector of the range once, and no other sector. */
static void dnvme_check_large_range(struct kunit *test, const struct dnvme_geometry *geo,
				    sector_t start, sector_t len)
{
	struct dnvme_location first, last;
	struct dnvme_extent extent;
	sector_t total = 0;
	u32 leg;

	for (leg = 0; leg < geo->nr_legs; leg++) {
		extent = dnvme_map_range(geo, leg, start, len);
		total += extent.len;
		if (!extent.len)
			continue;
		first = (struct dnvme_location){ leg, extent.start };
		last = (struct dnvme_location){ leg, extent.start + extent.len - 1 };
		KUNIT_EXPECT_GE(test, dnvme_inverse(geo, first), start);
		KUNIT_EXPECT_LT(test, dnvme_inverse(geo, last), start + len);
	}
	KUNIT_EXPECT_EQ(test, total, len);
}

static void dnvme_test_large_ranges_map_exactly(struct kunit *test)
{
	struct dnvme_geometry geo;
	sector_t len, start;
	int i;

	for (i = 0; i < 200; i++) {
		len = dnvme_make_large(&geo, (16 + dnvme_random_sector(1000)) * TIB_SECTORS);
		start = dnvme_random_sector(len);
		dnvme_check_large_range(test, &geo, start, 1 + dnvme_random_sector(len - start));
		dnvme_check_large_range(test, &geo, 0, len);
	}
}

static void dnvme_test_gate_maps_one_to_one(struct kunit *test)
{
	sector_t sector = 20 * TIB_SECTORS + 12345;
	struct dnvme_geometry geo;
	struct dnvme_location loc;

	dnvme_geometry_init(&geo, 1, 8, 21 * TIB_SECTORS);
	loc = dnvme_map_sector(&geo, sector);
	KUNIT_EXPECT_EQ(test, loc.leg, 0);
	KUNIT_EXPECT_EQ(test, loc.sector, sector);
	KUNIT_EXPECT_EQ(test, geo.leg_len, 21 * TIB_SECTORS);
}

/* Computed by hand: 17 TiB is 36507222016 sectors, or 4563402752 chunks of 8. */
static void dnvme_test_known_sectors_beyond_16_tib(struct kunit *test)
{
	struct dnvme_geometry geo;
	struct dnvme_location loc;

	dnvme_geometry_init(&geo, 3, 8, 18 * TIB_SECTORS);
	loc = dnvme_map_sector(&geo, 36507222016ULL + 5);
	KUNIT_EXPECT_EQ(test, loc.leg, 2);
	KUNIT_EXPECT_EQ(test, loc.sector, 12169074005ULL);

	dnvme_geometry_init(&geo, 4, 8, 18 * TIB_SECTORS);
	loc = dnvme_map_sector(&geo, 36507222016ULL + 8 + 5);
	KUNIT_EXPECT_EQ(test, loc.leg, 1);
	KUNIT_EXPECT_EQ(test, loc.sector, 9126805509ULL);
}

static void dnvme_test_standby_has_no_leg(struct kunit *test)
{
	struct dnvme_geometry geo;

	dnvme_geometry_init(&geo, 0, 8, 2048);
	KUNIT_EXPECT_EQ(test, geo.nr_legs, 0);
	KUNIT_EXPECT_EQ(test, geo.leg_len, 0);
}

static struct kunit_case map_cases[] = {
	KUNIT_CASE(dnvme_test_sectors_match_model),
	KUNIT_CASE(dnvme_test_ranges_match_model),
	KUNIT_CASE(dnvme_test_mapping_has_an_inverse_on_large_targets),
	KUNIT_CASE(dnvme_test_large_ranges_map_exactly),
	KUNIT_CASE(dnvme_test_gate_maps_one_to_one),
	KUNIT_CASE(dnvme_test_known_sectors_beyond_16_tib),
	KUNIT_CASE(dnvme_test_standby_has_no_leg),
	{ }
};

static struct kunit_suite map_suite = {
	.name = "dnvme-map",
	.init = dnvme_seed_random,
	.test_cases = map_cases,
};

kunit_test_suite(map_suite);
