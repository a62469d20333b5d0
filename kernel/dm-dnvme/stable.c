// SPDX-License-Identifier: GPL-2.0-only

#include <linux/highmem.h>

#include "break.h"
#include "stable.h"

/* Held writes keep their copies, so each gate has a reserve of its own. */
#define DNVME_STABLE_RESERVE 2

int dnvme_stable_init(struct dnvme *d)
{
	if (!dnvme_option_given(&d->spec.opts, DNVME_OPTION_STABLE_WRITES) || dnvme_break_stable())
		return 0;
	d->copies = mempool_create_page_pool(DNVME_STABLE_RESERVE, 0);
	if (!d->copies) {
		d->ti->error = "Out of memory";
		return -ENOMEM;
	}
	return 0;
}

void dnvme_stable_exit(struct dnvme *d)
{
	mempool_destroy(d->copies);
}

/*
 * @bio is a clone, which does not own its vector. Neither md nor dm-bufio sets
 * REQ_NOWAIT on its own writes.
 */
void dnvme_stable_begin(struct dnvme *d, struct bio *bio)
{
	unsigned int size = bio->bi_iter.bi_size;
	struct dnvme_io *io = dnvme_bio_io(bio);
	struct bvec_iter iter;
	struct bio_vec bvec;
	struct page *page;
	char *to;

	if (!size || size > PAGE_SIZE || (bio->bi_opf & REQ_NOWAIT))
		return;
	page = mempool_alloc(d->copies, GFP_NOIO);
	to = page_address(page);
	bio_for_each_segment(bvec, bio, iter) {
		memcpy_from_bvec(to, &bvec);
		to += bvec.bv_len;
	}
	io->copy = (struct bio_vec){ .bv_page = page, .bv_len = size };
	bio->bi_io_vec = &io->copy;
	bio->bi_iter = (struct bvec_iter){ .bi_sector = bio->bi_iter.bi_sector, .bi_size = size };
}
