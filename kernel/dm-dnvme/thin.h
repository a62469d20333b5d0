/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The option thin_block: rewrites of a thin device are sent without FUA.
 *
 * FUA makes dm-thin commit the mapping of a block, but it also hands the write
 * to the pool's only worker. A write needs no FUA if its blocks are mapped,
 * unshared and committed, and if the pool's data device writes through. Each
 * leg has a bitmap of the blocks that are known to be in that state:
 *
 * - A successful FUA write sets its bits, unless it overlapped an unmap (a
 *   discard, or a write for unmap.h) at any time while it was in flight.
 * - An unmap clears its bits before dm-thin can see it.
 * - A suspend and the end of a pause clear all bits. A snapshot makes blocks
 *   shared, so it may be taken only while this target is suspended, or paused
 *   and drained. A write that began before the end of a pause sets no bits.
 *
 * A rewrite can race with an unmap, and then create a mapping that nothing
 * commits. Its bits are therefore tested again at completion. If they are
 * clear, it is repeated with FUA before it is acknowledged (invariant 2).
 *
 * The same test covers a rewrite that a pause has held. If it finds its bits
 * set again, a FUA write has unshared and committed the blocks since the pause.
 *
 * The two tests are all that a rewrite costs, and they take no lock. Other
 * writes and unmaps are on a list of their leg from dnvme_thin_begin() to
 * dnvme_thin_end(), including any time that they are held.
 */
#ifndef DNVME_THIN_H
#define DNVME_THIN_H

#include "dnvme.h"

/* For work items that wait for the I/O of a thin leg. */
extern struct workqueue_struct *dnvme_thin_wq;

/*
 * Start to track @bio, which is remapped to @leg but not yet admitted. @unmaps
 * says that it may unmap blocks. Clears REQ_FUA if @bio is a rewrite.
 *
 * Returns false if @bio overlaps a locked range. dnvme_thin_unlock() then
 * returns it, and the caller of that function must start again.
 */
bool dnvme_thin_begin(struct dnvme_leg *leg, struct bio *bio, bool unmaps);

/*
 * Stop tracking @bio, which has completed or is pushed back. Returns false if
 * it has succeeded but must be repeated with FUA. Any context.
 */
bool dnvme_thin_end(struct bio *bio, bool succeeded);

/* Submit the restored @bio again, with FUA. It stays in flight. Any context. */
void dnvme_thin_repeat(struct dnvme_leg *leg, struct bio *bio);

/*
 * FUA does not commit the mapping of a write that fills a whole new or shared
 * block. dm-thin sends such a bio to the pool device first, and tests REQ_FUA
 * when it returns. The block layer has cleared the flag by then, because the
 * pool's data device has no write cache.
 *
 * Returns true if the successful @bio is such a write. It is then submitted
 * again as an empty flush, and stays in flight. Any context.
 */
bool dnvme_thin_flush(struct bio *bio);

/* If the failed @bio is that flush, make it a write again, so that it can be retried. */
void dnvme_thin_flush_failed(struct bio *bio);

static inline bool dnvme_thin_is_committed(const struct dnvme_leg *leg, unsigned int block)
{
	return test_bit(block, leg->thin.committed);
}

/*
 * Keep writes away from those of the blocks @first to @end - 1 that are not
 * committed. Fails if such a write is in flight. A leg has at most one locked
 * range, and must not have unmaps. Process context.
 */
bool dnvme_thin_trylock(struct dnvme_leg *leg, unsigned int first, unsigned int end);

/* End the lock, and move the writes that have waited for it to @waiting. */
void dnvme_thin_unlock(struct dnvme_leg *leg, struct bio_list *waiting);

/*
 * Return true if @block is committed, or was so before a pause. A rewrite may
 * then be in flight, which dnvme_thin_trylock() does not exclude. Needs the
 * option preallocate. Process context.
 */
bool dnvme_thin_is_mapped(struct dnvme_leg *leg, unsigned int block);

/*
 * Record that @nr blocks are committed, unless a pause has ended since
 * leg->thin.generation was @generation. The leg must not have unmaps. Process
 * context.
 */
void dnvme_thin_set_committed(struct dnvme_leg *leg, unsigned int generation, unsigned int first,
			      unsigned int nr);

/* A pause ends: any block may be shared now. The caller holds dnvme->lock. */
void dnvme_thin_invalidate(struct dnvme_leg *leg);

/* Clear all bits. No bio may be in flight. */
void dnvme_thin_forget(struct dnvme_leg *leg);

/* Allocate the bitmaps if the table has thin_block. Returns 0 or -ENOMEM. */
int dnvme_thin_init_leg(struct dnvme_leg *leg);

/* Safe to call if dnvme_thin_init_leg() failed or was never called. May sleep. */
void dnvme_thin_exit_leg(struct dnvme_leg *leg);

#endif /* DNVME_THIN_H */
