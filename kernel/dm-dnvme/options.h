/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Parsing and printing of the optional table arguments. No device is accessed.
 */
#ifndef DNVME_OPTIONS_H
#define DNVME_OPTIONS_H

#include <linux/dm-dnvme.h>
#include <linux/types.h>

#include "state.h"

enum dnvme_option {
	DNVME_OPTION_HOLD_ON_ERROR,
	DNVME_OPTION_HOLD_ON_ERROR_LATER,
	DNVME_OPTION_PASS_MEDIUM_ERRORS,
	DNVME_OPTION_WRITE_THROUGH,
	DNVME_OPTION_READ_ONLY,
	DNVME_OPTION_LEASE_MS,
	DNVME_OPTION_PROBE,
	DNVME_OPTION_CONFIRM_READS,
	DNVME_OPTION_WRITE_TTL_MS,
	DNVME_OPTION_DRAIN_MS,
	DNVME_OPTION_MODE,
	DNVME_OPTION_IDLE_TIME,
	DNVME_OPTION_BLOCK_SIZE,
	DNVME_OPTION_UNMAP_ZEROES,
	DNVME_OPTION_THIN_BLOCK,
	DNVME_OPTION_PREALLOCATE,
	DNVME_OPTION_REPAIR,
	DNVME_OPTION_LOST_MARKER,
	DNVME_OPTION_STABLE_WRITES,
	DNVME_NR_OPTIONS
};

struct dnvme_options {
	/* The options in the order given, so that the table prints as it was loaded. */
	enum dnvme_option order[DNVME_NR_OPTIONS];
	unsigned int nr;
	unsigned long given;	/* a bit for each enum dnvme_option */

	enum dnvme_state mode;
	u32 drain_ms;
	u32 write_ttl_ms;	/* 0: not set */
	u32 lease_ms;		/* 0: not set */
	u32 block_size;		/* in bytes; 0: not set */
	u32 thin_block;		/* in sectors; 0: not set */
	u64 lost_marker[DNVME_MARKER_BYTES / sizeof(u64)];	/* in the byte order of the data */
	unsigned int nr_probes;
	const char *probe[DNVME_PROBES_MAX];
};

/*
 * Parse the words after <#opts>. Returns 0, or a negative errno with *@error
 * set. @nr_legs determines the default mode and which options conflict. The
 * names of the probe devices point into @argv.
 */
int dnvme_options_parse(struct dnvme_options *opts, unsigned int nr_legs,
			unsigned int argc, char **argv, char **error);

/* From now on, print hold_on_error_later as hold_on_error. */
void dnvme_options_hold_on_error(struct dnvme_options *opts);

/* Print "<#opts> [<opt> [<arg>...]]..." and return its length. */
unsigned int dnvme_options_emit(const struct dnvme_options *opts,
				char *result, unsigned int maxlen);

static inline bool dnvme_option_given(const struct dnvme_options *opts, enum dnvme_option option)
{
	return opts->given & BIT(option);
}

/*
 * Parse a decimal number in canonical form. A sign or a leading zero is
 * rejected, because the table line could not reproduce it. Returns 0 or
 * -EINVAL.
 */
int dnvme_parse_u64(const char *word, u64 *value);

#endif /* DNVME_OPTIONS_H */
