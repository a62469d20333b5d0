/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The I/O path: remap a bio to its leg, admit or hold it, and count its
 * completion.
 */
#ifndef DNVME_IO_H
#define DNVME_IO_H

#include <linux/blk_types.h>

struct dm_target;
struct dnvme;
struct dnvme_leg;

/* Compute d->slow_flags. d->spec and d->write_flags must already be set. */
blk_opf_t dnvme_slow_path_flags(const struct dnvme *d);

int dnvme_map(struct dm_target *ti, struct bio *bio);
int dnvme_end_io(struct dm_target *ti, struct bio *bio, blk_status_t *error);

/* Admit or hold a write that has waited for a locked range (thin.h). May sleep. */
void dnvme_resume_write(struct dnvme_leg *leg, struct bio *bio);

#endif /* DNVME_IO_H */
