// SPDX-License-Identifier: GPL-2.0-only

#include "confirm.h"
#include "lease.h"

/* Not by a probe of the same instant: that may have been sent before. */
static bool is_confirmed(const struct dnvme_leg *leg, struct bio *bio)
{
	lockdep_assert_held(&leg->dnvme->lock);
	return leg->renewed_ns > dnvme_bio_io(bio)->sent_ns;
}

static bool has_confirmed(const struct dnvme_leg *leg)
{
	return leg->unconfirmed.head && is_confirmed(leg, leg->unconfirmed.head);
}

bool dnvme_confirm_wanted(const struct dnvme_leg *leg)
{
	return leg->unconfirmed.tail && !is_confirmed(leg, leg->unconfirmed.tail);
}

void dnvme_confirm_read(struct dnvme_leg *leg, struct bio *bio)
{
	dnvme_bio_io(bio)->sent_ns = dnvme_lease_now();
	bio_list_add(&leg->unconfirmed, bio);
	dnvme_lease_probe(leg->dnvme);
}

void dnvme_confirm_review(struct dnvme_leg *leg)
{
	if (has_confirmed(leg))
		queue_work(dnvme_wq, &leg->dnvme->release_work);
	if (dnvme_confirm_wanted(leg))
		dnvme_lease_probe(leg->dnvme);
}

struct bio *dnvme_take_confirmed(struct dnvme_leg *leg)
{
	return has_confirmed(leg) ? bio_list_pop(&leg->unconfirmed) : NULL;
}

/* They came before whatever a release has left. */
void dnvme_hold_unconfirmed(struct dnvme_leg *leg)
{
	unsigned int reads = bio_list_size(&leg->unconfirmed);

	bio_list_merge_head(&leg->held_bios, &leg->unconfirmed);
	bio_list_init(&leg->unconfirmed);
	leg->held += reads;
	leg->held_ever += reads;
}
