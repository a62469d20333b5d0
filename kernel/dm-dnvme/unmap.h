/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The option unmap_zeroes: zeroing whole blocks of a thin device unmaps them.
 *
 * dm-thin has no Write Zeroes operation, so the block layer turns one into
 * writes of the zero page, and each of them would allocate a block. Such writes
 * are admitted like all others and then go to a worker, which
 *
 * 1. discards the whole blocks that they cover;
 * 2. flushes, because dm-thin does not commit a discard by itself;
 * 3. reads the blocks back, because a read-only pool ignores discards and
 *    reports success;
 * 4. completes the writes whose blocks read as zeroes.
 *
 * Any other write, and any for which a step fails, is submitted unchanged.
 * Reading zeroes from part of a mapped block would prove nothing: after a crash
 * another member of a mirror may hold other data until it is resynchronized.
 */
#ifndef DNVME_UNMAP_H
#define DNVME_UNMAP_H

#include "dnvme.h"

/* Whether @bio is a write that consists only of the zero page. */
bool dnvme_is_zero_write(struct bio *bio);

/*
 * Shortens the clone @bio, already remapped to @leg, so that it holds either
 * only whole blocks or none. dm core sends the rest as another clone. Only from
 * the map function, before the bio is admitted.
 */
void dnvme_unmap_trim(const struct dnvme_leg *leg, struct bio *bio);

/* Takes a zero write that @leg has admitted. It stays in flight until it completes. */
void dnvme_unmap_queue(struct dnvme_leg *leg, struct bio *bio);

void dnvme_unmap_init_leg(struct dnvme_leg *leg);

/* Waits for the worker of @leg. No bio may be in flight. May sleep. */
void dnvme_unmap_exit_leg(struct dnvme_leg *leg);

#endif /* DNVME_UNMAP_H */
