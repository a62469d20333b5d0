// SPDX-License-Identifier: GPL-2.0-only

#include "admission.h"
#include "park.h"

void dnvme_parked_emit(struct dnvme *d, char *result, unsigned int maxlen)
{
	unsigned int count, sz = 0;
	struct bio *bio;

	spin_lock_irq(&d->lock);
	count = min_t(unsigned int, bio_list_size(&d->leg->parked), DNVME_PARKED_MAX);
	DMEMIT("%u", count);
	for (bio = bio_list_peek(&d->leg->parked); count--; bio = bio->bi_next)
		DMEMIT(" %llu %u", bio->bi_iter.bi_sector, bio_sectors(bio));
	spin_unlock_irq(&d->lock);
}

/* The release work submits the held bios of a live leg, and then opens it again. */
void dnvme_parked_retry(struct dnvme *d, bool is_last_try)
{
	struct bio *bio;

	spin_lock_irq(&d->lock);
	bio_list_for_each(bio, &d->leg->parked)
		dnvme_bio_io(bio)->is_last_try = is_last_try;
	if (!bio_list_empty(&d->leg->parked)) {
		dnvme_leg_close(d->leg);
		queue_work(dnvme_wq, &d->release_work);
	}
	spin_unlock_irq(&d->lock);
}
