/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Per-leg I/O statistics since the table was loaded. They are read without a
 * lock from the admission counters (admission.h), so they are approximate under
 * load.
 */
#ifndef DNVME_STATS_H
#define DNVME_STATS_H

#include "dnvme.h"

static inline enum dnvme_io_kind dnvme_io_kind(const struct bio *bio)
{
	if (bio_op(bio) == REQ_OP_READ)
		return DNVME_READS;
	if (bio_op(bio) != REQ_OP_WRITE)
		return DNVME_DISCARDS;
	return bio_sectors(bio) ? DNVME_WRITES : DNVME_FLUSHES;
}

/* Print the reply to the "stats" message. */
void dnvme_stats_emit(const struct dnvme *d, char *result, unsigned int maxlen);

#endif /* DNVME_STATS_H */
