/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Parsing and printing of the table line. Devices are only names here.
 */
#ifndef DNVME_TABLE_H
#define DNVME_TABLE_H

#include <linux/dm-dnvme.h>
#include <linux/types.h>

#include "options.h"

struct dnvme_leg_spec {
	const char *dev;
	sector_t offset;
};

struct dnvme_spec {
	u64 epoch;
	u32 chunk_sectors;
	u32 nr_legs;
	struct dnvme_leg_spec leg[DNVME_LEGS_MAX];
	struct dnvme_options opts;
};

/*
 * Parse the target arguments for a target of @len sectors. Returns 0, or a
 * negative errno with *@error set. The leg names point into @argv. Free
 * spec->opts afterwards, also after an error.
 */
int dnvme_table_parse(struct dnvme_spec *spec, sector_t len,
		      unsigned int argc, char **argv, char **error);

/* Print the arguments exactly as they were parsed, and return the length. */
unsigned int dnvme_table_emit(const struct dnvme_spec *spec, char *result, unsigned int maxlen);

#endif /* DNVME_TABLE_H */
