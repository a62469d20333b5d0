/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The option "repair". A bio that ends with a medium error is parked until user
 * space has repaired its blocks, so the layer above never sees that error. Other
 * bios continue. Closing the leg turns the parked bios into held ones.
 */
#ifndef DNVME_PARK_H
#define DNVME_PARK_H

#include "dnvme.h"

static inline bool dnvme_may_park(const struct dnvme *d, struct bio *bio, blk_status_t error)
{
	return error == BLK_STS_MEDIUM && dnvme_option_given(&d->spec.opts, DNVME_OPTION_REPAIR) &&
	       dnvme_bio_io(bio)->retryable && !dnvme_bio_io(bio)->is_last_try;
}

/* Print "<#ranges> [<sector> <sectors>]..." for the oldest parked bios. */
void dnvme_parked_emit(struct dnvme *d, char *result, unsigned int maxlen);

/* Submit the parked bios again. After a last try, they are not parked any more. */
void dnvme_parked_retry(struct dnvme *d, bool is_last_try);

#endif /* DNVME_PARK_H */
