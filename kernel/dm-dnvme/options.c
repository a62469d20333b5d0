// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bits.h>
#include <linux/ctype.h>
#include <linux/device-mapper.h>
#include <linux/dm-dnvme.h>
#include <linux/kernel.h>
#include <linux/log2.h>
#include <linux/string.h>
#include <linux/stringify.h>

#include "../compat/hex.h"
#include "options.h"

struct option_row {
	const char *name;
	unsigned int nr_args;
	/*
	 * Returns the number of words consumed beyond nr_args, or a negative
	 * errno with *error set.
	 */
	int (*parse)(const struct option_row *row, struct dnvme_options *opts,
		     unsigned int argc, char **args, char **error);
	unsigned int (*emit)(const struct option_row *row, const struct dnvme_options *opts,
			     char *result, unsigned int maxlen);
	/* For options in milliseconds: the offset of the field, and its range. */
	size_t ms;
	u32 min;
	u32 max;
	char *range_error;
};

static const struct {
	const char *name;
	enum dnvme_state state;
} modes[] = {
	{ DNVME_MODE_HELD, DNVME_HELD },
	{ DNVME_MODE_LIVE, DNVME_LIVE },
	{ DNVME_MODE_FENCED, DNVME_FENCED },
};

int dnvme_parse_u64(const char *word, u64 *value)
{
	if (!isdigit(word[0]) || (word[0] == '0' && word[1]))
		return -EINVAL;
	return kstrtou64(word, 10, value) ? -EINVAL : 0;
}

static int dnvme_parse_flag(const struct option_row *row, struct dnvme_options *opts,
			    unsigned int argc, char **args, char **error)
{
	return 0;
}

static int dnvme_parse_ms(const struct option_row *row, struct dnvme_options *opts,
			  unsigned int argc, char **args, char **error)
{
	u32 *ms = (void *)opts + row->ms;
	u64 value;

	if (dnvme_parse_u64(args[0], &value) || value < row->min || value > row->max) {
		*error = row->range_error;
		return -EINVAL;
	}
	*ms = value;
	return 0;
}

static unsigned int dnvme_emit_ms(const struct option_row *row, const struct dnvme_options *opts,
				  char *result, unsigned int maxlen)
{
	const u32 *ms = (const void *)opts + row->ms;
	unsigned int sz = 0;

	DMEMIT(" %u", *ms);
	return sz;
}

static int dnvme_parse_probe(const struct option_row *row, struct dnvme_options *opts,
			     unsigned int argc, char **args, char **error)
{
	unsigned int i;
	u64 nr;

	if (dnvme_parse_u64(args[0], &nr) || nr < 1 || nr > DNVME_PROBES_MAX) {
		*error = "probe needs a device count from 1 to 64";
		return -EINVAL;
	}
	if (argc < 1 + nr) {
		*error = "probe lists fewer devices than its count";
		return -EINVAL;
	}
	opts->nr_probes = nr;
	for (i = 0; i < nr; i++)
		opts->probe[i] = args[1 + i];
	return nr;
}

static unsigned int dnvme_emit_probe(const struct option_row *row, const struct dnvme_options *opts,
				     char *result, unsigned int maxlen)
{
	unsigned int i, sz = 0;

	DMEMIT(" %u", opts->nr_probes);
	for (i = 0; i < opts->nr_probes; i++)
		DMEMIT(" %s", opts->probe[i]);
	return sz;
}

static int dnvme_parse_mode(const struct option_row *row, struct dnvme_options *opts,
			    unsigned int argc, char **args, char **error)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(modes); i++) {
		if (!strcmp(args[0], modes[i].name)) {
			opts->mode = modes[i].state;
			return 0;
		}
	}
	*error = "mode must be held, live or fenced";
	return -EINVAL;
}

static unsigned int dnvme_emit_mode(const struct option_row *row, const struct dnvme_options *opts,
				    char *result, unsigned int maxlen)
{
	unsigned int i, sz = 0;

	for (i = 0; i < ARRAY_SIZE(modes); i++)
		if (opts->mode == modes[i].state)
			DMEMIT(" %s", modes[i].name);
	return sz;
}

static int dnvme_parse_block_size(const struct option_row *row, struct dnvme_options *opts,
				  unsigned int argc, char **args, char **error)
{
	u64 bytes;

	if (dnvme_parse_u64(args[0], &bytes) || bytes < DNVME_BLOCK_SIZE_MIN ||
	    bytes > DNVME_BLOCK_SIZE_MAX || !is_power_of_2(bytes)) {
		*error = "block_size must be a power of two from 512 to 4096";
		return -EINVAL;
	}
	opts->block_size = bytes;
	return 0;
}

static unsigned int dnvme_emit_block_size(const struct option_row *row,
					  const struct dnvme_options *opts, char *result,
					  unsigned int maxlen)
{
	unsigned int sz = 0;

	DMEMIT(" %u", opts->block_size);
	return sz;
}

static int dnvme_parse_thin_block(const struct option_row *row, struct dnvme_options *opts,
				  unsigned int argc, char **args, char **error)
{
	u64 sectors;

	if (dnvme_parse_u64(args[0], &sectors) || sectors < DNVME_THIN_BLOCK_MIN ||
	    sectors > DNVME_THIN_BLOCK_MAX || !is_power_of_2(sectors)) {
		*error = "thin_block must be a power of two from 128 to 2097152";
		return -EINVAL;
	}
	opts->thin_block = sectors;
	return 0;
}

static unsigned int dnvme_emit_thin_block(const struct option_row *row,
					  const struct dnvme_options *opts, char *result,
					  unsigned int maxlen)
{
	unsigned int sz = 0;

	DMEMIT(" %u", opts->thin_block);
	return sz;
}

static int dnvme_parse_marker(const struct option_row *row, struct dnvme_options *opts,
			      unsigned int argc, char **args, char **error)
{
	if (strlen(args[0]) != 2 * DNVME_MARKER_BYTES ||
	    hex2bin((u8 *)opts->lost_marker, args[0], DNVME_MARKER_BYTES)) {
		*error = "lost_marker must have 32 hexadecimal digits";
		return -EINVAL;
	}
	return 0;
}

static unsigned int dnvme_emit_marker(const struct option_row *row,
				      const struct dnvme_options *opts, char *result,
				      unsigned int maxlen)
{
	unsigned int sz = 0;

	DMEMIT(" %*phN", DNVME_MARKER_BYTES, opts->lost_marker);
	return sz;
}

#define MS_RANGE(_field, _min, _max)					\
	offsetof(struct dnvme_options, _field), (_min), (_max),		\
	#_field " must be a number from " __stringify(_min) " to " __stringify(_max)

static const struct option_row rows[DNVME_NR_OPTIONS] = {
	[DNVME_OPTION_HOLD_ON_ERROR] = { DNVME_OPT_HOLD_ON_ERROR, 0, dnvme_parse_flag },
	[DNVME_OPTION_HOLD_ON_ERROR_LATER] = { DNVME_OPT_HOLD_ON_ERROR_LATER, 0, dnvme_parse_flag },
	[DNVME_OPTION_PASS_MEDIUM_ERRORS] = { DNVME_OPT_PASS_MEDIUM_ERRORS, 0, dnvme_parse_flag },
	[DNVME_OPTION_WRITE_THROUGH] = { DNVME_OPT_WRITE_THROUGH, 0, dnvme_parse_flag },
	[DNVME_OPTION_READ_ONLY] = { DNVME_OPT_READ_ONLY, 0, dnvme_parse_flag },
	[DNVME_OPTION_LEASE_MS] = { DNVME_OPT_LEASE_MS, 1, dnvme_parse_ms, dnvme_emit_ms,
		MS_RANGE(lease_ms, DNVME_LEASE_MS_MIN, DNVME_LEASE_MS_MAX) },
	[DNVME_OPTION_PROBE] = { DNVME_OPT_PROBE, 1, dnvme_parse_probe, dnvme_emit_probe },
	[DNVME_OPTION_CONFIRM_READS] = { DNVME_OPT_CONFIRM_READS, 0, dnvme_parse_flag },
	[DNVME_OPTION_WRITE_TTL_MS] = { DNVME_OPT_WRITE_TTL_MS, 1, dnvme_parse_ms, dnvme_emit_ms,
		MS_RANGE(write_ttl_ms, DNVME_WRITE_TTL_MS_MIN, DNVME_WRITE_TTL_MS_MAX) },
	[DNVME_OPTION_DRAIN_MS] = { DNVME_OPT_DRAIN_MS, 1, dnvme_parse_ms, dnvme_emit_ms,
		MS_RANGE(drain_ms, DNVME_DRAIN_MS_MIN, DNVME_DRAIN_MS_MAX) },
	[DNVME_OPTION_MODE] = { DNVME_OPT_MODE, 1, dnvme_parse_mode, dnvme_emit_mode },
	[DNVME_OPTION_IDLE_TIME] = { DNVME_OPT_IDLE_TIME, 0, dnvme_parse_flag },
	[DNVME_OPTION_BLOCK_SIZE] = { DNVME_OPT_BLOCK_SIZE, 1,
		dnvme_parse_block_size, dnvme_emit_block_size },
	[DNVME_OPTION_UNMAP_ZEROES] = { DNVME_OPT_UNMAP_ZEROES, 0, dnvme_parse_flag },
	[DNVME_OPTION_THIN_BLOCK] = { DNVME_OPT_THIN_BLOCK, 1,
		dnvme_parse_thin_block, dnvme_emit_thin_block },
	[DNVME_OPTION_PREALLOCATE] = { DNVME_OPT_PREALLOCATE, 0, dnvme_parse_flag },
	[DNVME_OPTION_REPAIR] = { DNVME_OPT_REPAIR, 0, dnvme_parse_flag },
	[DNVME_OPTION_LOST_MARKER] = { DNVME_OPT_LOST_MARKER, 1,
		dnvme_parse_marker, dnvme_emit_marker },
	[DNVME_OPTION_STABLE_WRITES] = { DNVME_OPT_STABLE_WRITES, 0, dnvme_parse_flag },
};

static int dnvme_find_option(const char *word, char **error)
{
	int i;

	for (i = 0; i < DNVME_NR_OPTIONS; i++)
		if (!strcmp(word, rows[i].name))
			return i;
	*error = "Unknown option";
	return -EINVAL;
}

/* Returns the number of words consumed, or a negative errno. */
static int dnvme_parse_option(struct dnvme_options *opts, unsigned int argc, char **argv,
			      char **error)
{
	int r, id = dnvme_find_option(argv[0], error);

	if (id < 0)
		return id;
	if (dnvme_option_given(opts, id)) {
		*error = "Duplicate option";
		return -EINVAL;
	}
	if (argc < 1 + rows[id].nr_args) {
		*error = "Missing option argument";
		return -EINVAL;
	}
	r = rows[id].parse(&rows[id], opts, argc - 1, argv + 1, error);
	if (r < 0)
		return r;

	opts->given |= BIT(id);
	opts->order[opts->nr++] = id;
	return 1 + rows[id].nr_args + r;
}

static int dnvme_check_lease(const struct dnvme_options *opts, unsigned int nr_legs, char **error)
{
	bool probe = dnvme_option_given(opts, DNVME_OPTION_PROBE);

	if (probe && !opts->lease_ms) {
		*error = "probe needs lease_ms";
		return -EINVAL;
	}
	if (!probe && dnvme_option_given(opts, DNVME_OPTION_CONFIRM_READS)) {
		*error = "confirm_reads needs probe";
		return -EINVAL;
	}
	if (probe && dnvme_option_given(opts, DNVME_OPTION_LOST_MARKER)) {
		*error = "lost_marker conflicts with probe";
		return -EINVAL;
	}
	if (probe && nr_legs != 1) {
		*error = "probe needs exactly one leg";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_check_hold_on_error(const struct dnvme_options *opts, unsigned int nr_legs,
				     char **error)
{
	bool now = dnvme_option_given(opts, DNVME_OPTION_HOLD_ON_ERROR);
	bool later = dnvme_option_given(opts, DNVME_OPTION_HOLD_ON_ERROR_LATER);

	if (now && later) {
		*error = "hold_on_error conflicts with hold_on_error_later";
		return -EINVAL;
	}
	if (!now && !later && dnvme_option_given(opts, DNVME_OPTION_PASS_MEDIUM_ERRORS)) {
		*error = "pass_medium_errors needs hold_on_error";
		return -EINVAL;
	}
	if (dnvme_option_given(opts, DNVME_OPTION_REPAIR) && (nr_legs != 1 || opts->lease_ms)) {
		*error = "repair needs exactly one leg, and conflicts with lease_ms";
		return -EINVAL;
	}
	if (dnvme_option_given(opts, DNVME_OPTION_STABLE_WRITES) &&
	    (nr_legs != 1 || opts->thin_block ||
	     dnvme_option_given(opts, DNVME_OPTION_UNMAP_ZEROES) ||
	     dnvme_option_given(opts, DNVME_OPTION_READ_ONLY))) {
		*error = "stable_writes needs exactly one leg, which is writable and not thin";
		return -EINVAL;
	}
	if (!nr_legs && (now || later)) {
		*error = "hold_on_error needs at least one leg";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_check_thin(const struct dnvme_options *opts, unsigned int nr_legs, char **error)
{
	bool write_through = dnvme_option_given(opts, DNVME_OPTION_WRITE_THROUGH);
	bool unmap_zeroes = dnvme_option_given(opts, DNVME_OPTION_UNMAP_ZEROES);

	if (dnvme_option_given(opts, DNVME_OPTION_READ_ONLY) &&
	    (opts->thin_block || unmap_zeroes ||
	     dnvme_option_given(opts, DNVME_OPTION_PREALLOCATE))) {
		*error = "read_only conflicts with thin_block, unmap_zeroes and preallocate";
		return -EINVAL;
	}
	if (unmap_zeroes && !write_through) {
		*error = "unmap_zeroes needs write_through";
		return -EINVAL;
	}
	if (opts->thin_block && (!write_through || !nr_legs)) {
		*error = "thin_block needs write_through and at least one leg";
		return -EINVAL;
	}
	if (dnvme_option_given(opts, DNVME_OPTION_PREALLOCATE) &&
	    (!opts->thin_block || unmap_zeroes)) {
		*error = "preallocate needs thin_block, and conflicts with unmap_zeroes";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_check_conflicts(const struct dnvme_options *opts, unsigned int nr_legs,
				 char **error)
{
	int r = dnvme_check_hold_on_error(opts, nr_legs, error);

	if (r)
		return r;
	if (!nr_legs && opts->mode == DNVME_LIVE) {
		*error = "mode live needs at least one leg";
		return -EINVAL;
	}
	if (!nr_legs && opts->lease_ms) {
		*error = "lease_ms needs at least one leg";
		return -EINVAL;
	}
	return dnvme_check_thin(opts, nr_legs, error) ?: dnvme_check_lease(opts, nr_legs, error);
}

int dnvme_options_parse(struct dnvme_options *opts, unsigned int nr_legs,
			unsigned int argc, char **argv, char **error)
{
	opts->mode = nr_legs ? DNVME_LIVE : DNVME_HELD;
	opts->drain_ms = DNVME_DRAIN_MS_DEFAULT;

	while (argc) {
		int taken = dnvme_parse_option(opts, argc, argv, error);

		if (taken < 0)
			return taken;
		argc -= taken;
		argv += taken;
	}
	return dnvme_check_conflicts(opts, nr_legs, error);
}

void dnvme_options_hold_on_error(struct dnvme_options *opts)
{
	unsigned int i;

	for (i = 0; i < opts->nr; i++)
		if (opts->order[i] == DNVME_OPTION_HOLD_ON_ERROR_LATER)
			WRITE_ONCE(opts->order[i], DNVME_OPTION_HOLD_ON_ERROR);
}

static unsigned int dnvme_count_words(const struct dnvme_options *opts)
{
	unsigned int i, words = 0;

	for (i = 0; i < opts->nr; i++)
		words += 1 + rows[opts->order[i]].nr_args;
	return words + opts->nr_probes;
}

unsigned int dnvme_options_emit(const struct dnvme_options *opts,
				char *result, unsigned int maxlen)
{
	unsigned int i, sz = 0;

	DMEMIT("%u", dnvme_count_words(opts));
	for (i = 0; i < opts->nr; i++) {
		const struct option_row *row = &rows[READ_ONCE(opts->order[i])];

		DMEMIT(" %s", row->name);
		if (row->emit)
			sz += row->emit(row, opts, result + sz, maxlen - sz);
	}
	return sz;
}
