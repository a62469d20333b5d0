/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The option "stable_writes". md and dm-bufio change a page of their metadata
 * while it is being written. The data digest of NVMe/TCP would then be wrong,
 * and the target would end the connection. Their writes are never larger than a
 * page, so the gate sends a private copy of each such write.
 */
#ifndef DNVME_STABLE_H
#define DNVME_STABLE_H

#include "dnvme.h"

/* Returns 0 or -ENOMEM. Both do nothing without the option. */
int dnvme_stable_init(struct dnvme *d);
void dnvme_stable_exit(struct dnvme *d);

/* Make the write @bio refer to a copy of its data, if it needs one. May sleep. */
void dnvme_stable_begin(struct dnvme *d, struct bio *bio);

/* Call this once for each bio, when it will not be submitted again. */
static inline void dnvme_stable_end(struct dnvme *d, struct bio *bio)
{
	struct dnvme_io *io = dnvme_bio_io(bio);

	if (d->copies && bio->bi_io_vec == &io->copy)
		mempool_free(io->copy.bv_page, d->copies);
}

#endif /* DNVME_STABLE_H */
