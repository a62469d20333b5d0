// SPDX-License-Identifier: GPL-2.0-only

#include <linux/device-mapper.h>
#include <linux/log2.h>
#include <linux/math64.h>

#include "table.h"

static int dnvme_parse_epoch(struct dnvme_spec *spec, const char *word, char **error)
{
	if (dnvme_parse_u64(word, &spec->epoch)) {
		*error = "Invalid epoch: expected a decimal number below 2^64";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_parse_chunk(struct dnvme_spec *spec, const char *word, char **error)
{
	u64 chunk;

	if (dnvme_parse_u64(word, &chunk) || !is_power_of_2(chunk) ||
	    chunk < DNVME_CHUNK_SECTORS_MIN || chunk > DNVME_CHUNK_SECTORS_MAX) {
		*error = "Invalid chunk size: expected a power of two from 8 to 2097152 sectors";
		return -EINVAL;
	}
	spec->chunk_sectors = chunk;
	return 0;
}

static int dnvme_parse_nr_legs(struct dnvme_spec *spec, const char *word, char **error)
{
	u64 nr_legs;

	if (dnvme_parse_u64(word, &nr_legs) || nr_legs > DNVME_LEGS_MAX) {
		*error = "Invalid number of legs: expected 0 to 64";
		return -EINVAL;
	}
	spec->nr_legs = nr_legs;
	return 0;
}

/* A single leg may have any length. A stripe needs whole rows of chunks. */
static int dnvme_check_len(const struct dnvme_spec *spec, sector_t len, char **error)
{
	u32 rest;

	if (spec->nr_legs < 2)
		return 0;
	div_u64_rem(len, spec->nr_legs * spec->chunk_sectors, &rest);
	if (rest) {
		*error = "Target length is not a multiple of legs times chunk size";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_parse_leg(struct dnvme_leg_spec *leg, char **words, char **error)
{
	u64 offset;

	/* The byte position of a larger sector number would overflow. */
	if (dnvme_parse_u64(words[1], &offset) || offset > LLONG_MAX >> SECTOR_SHIFT) {
		*error = "Invalid leg offset: expected a sector number";
		return -EINVAL;
	}
	leg->dev = words[0];
	leg->offset = offset;
	return 0;
}

static int dnvme_parse_legs(struct dnvme_spec *spec, struct dm_arg_set *as, char **error)
{
	unsigned int i;
	int r;

	if (as->argc < 2 * spec->nr_legs) {
		*error = "Not enough legs: expected <dev> <offset> for each";
		return -EINVAL;
	}
	for (i = 0; i < spec->nr_legs; i++) {
		r = dnvme_parse_leg(&spec->leg[i], as->argv, error);
		if (r)
			return r;
		dm_consume_args(as, 2);
	}
	return 0;
}

static int dnvme_parse_opts(struct dnvme_spec *spec, struct dm_arg_set *as, char **error)
{
	const char *word = dm_shift_arg(as);
	u64 nr_words;

	if (!word || dnvme_parse_u64(word, &nr_words)) {
		*error = "Invalid or missing number of option arguments after the legs";
		return -EINVAL;
	}
	if (nr_words > as->argc) {
		*error = "Fewer option arguments than <#opts>";
		return -EINVAL;
	}
	if (nr_words < as->argc) {
		*error = "More option arguments than <#opts>";
		return -EINVAL;
	}
	return dnvme_options_parse(&spec->opts, spec->nr_legs, as->argc, as->argv, error);
}

static int dnvme_check_thin_legs(const struct dnvme_spec *spec, sector_t len, char **error)
{
	unsigned int i;

	if (!spec->opts.thin_block)
		return 0;
	if (div_u64(len, spec->nr_legs) > (u64)DNVME_THIN_BLOCKS_MAX * spec->opts.thin_block) {
		*error = "thin_block allows at most 2^30 blocks for each leg";
		return -EINVAL;
	}
	for (i = 0; i < spec->nr_legs; i++) {
		if (spec->leg[i].offset) {
			*error = "thin_block needs a leg offset of 0";
			return -EINVAL;
		}
	}
	return 0;
}

static int dnvme_check_alignment(const struct dnvme_spec *spec, sector_t len, char **error)
{
	sector_t odd = len;
	unsigned int i;

	if (!spec->opts.block_size)
		return 0;
	for (i = 0; i < spec->nr_legs; i++)
		odd |= spec->leg[i].offset;
	if (odd & ((spec->opts.block_size >> SECTOR_SHIFT) - 1)) {
		*error = "Target length or a leg offset is not a multiple of block_size";
		return -EINVAL;
	}
	return 0;
}

int dnvme_table_parse(struct dnvme_spec *spec, sector_t len,
		      unsigned int argc, char **argv, char **error)
{
	struct dm_arg_set as = { .argc = argc, .argv = argv };
	int r;

	if (argc < 4) {
		*error = "Not enough arguments: expected <epoch> <chunk> <#legs> ... <#opts>";
		return -EINVAL;
	}
	r = dnvme_parse_epoch(spec, dm_shift_arg(&as), error);
	if (!r)
		r = dnvme_parse_chunk(spec, dm_shift_arg(&as), error);
	if (!r)
		r = dnvme_parse_nr_legs(spec, dm_shift_arg(&as), error);
	if (!r)
		r = dnvme_check_len(spec, len, error);
	if (!r)
		r = dnvme_parse_legs(spec, &as, error);
	if (!r)
		r = dnvme_parse_opts(spec, &as, error);
	if (!r)
		r = dnvme_check_thin_legs(spec, len, error);
	if (!r)
		r = dnvme_check_alignment(spec, len, error);
	return r;
}

unsigned int dnvme_table_emit(const struct dnvme_spec *spec, char *result, unsigned int maxlen)
{
	unsigned int i, sz = 0;

	DMEMIT("%llu %u %u ", spec->epoch, spec->chunk_sectors, spec->nr_legs);
	for (i = 0; i < spec->nr_legs; i++)
		DMEMIT("%s %llu ", spec->leg[i].dev, (unsigned long long)spec->leg[i].offset);
	sz += dnvme_options_emit(&spec->opts, result + sz, maxlen - sz);
	return sz;
}
