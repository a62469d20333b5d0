/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Held bios. The bios of a leg are released in order of arrival. A bio that
 * arrives during a release queues behind them.
 *
 *	release:	H1 H2 release S1 H3 S2 S3 A4 S4
 *	stopped:	H1 H2 release S1 hold H3 ... release S2 S3
 *	fail:		H1 H2 fail_held X1 X2
 *	fail all:	H1 fail_all X1 X2 fail_none H3
 *	exchanged:	H1 H2 suspend(noflush) H2' H1' resume S1 S2
 *	on error:	A1 S1 E1 H1 H2 release S1 S2
 *	later:		A1 S1 E1 X1 A2 S2 hold_on_error E2 H2
 *
 * The tokens are those of gate.h, followed by the number of the bio. E is a
 * completion with an error. An apostrophe marks a bio that is pushed back to dm
 * core, which adds it to the head of its own list.
 *
 * Bios of different legs never overlap, so each leg has its own list.
 */
#ifndef DNVME_HOLD_H
#define DNVME_HOLD_H

#include "dnvme.h"

/* Bios removed from the legs, to be completed after dnvme->lock is dropped. */
struct dnvme_completions {
	struct bio_list failing;
	struct bio_list requeue;	/* to dm core, in a noflush suspend */
};

#define DNVME_COMPLETIONS_INIT \
	{ .failing = BIO_EMPTY_LIST, .requeue = BIO_EMPTY_LIST }

/* Slow path for a bio that found its leg closed. Returns a DM_MAPIO_* value. */
int dnvme_hold_bio(struct dnvme_leg *leg, struct bio *bio);

/*
 * Handle an admitted bio that completed with an error. The bio is no longer in
 * flight afterwards. Returns a DM_ENDIO_* value.
 */
int dnvme_hold_failed(struct dnvme_leg *leg, struct bio *bio);

/* The same for a bio that may be parked (park.h). */
int dnvme_park_failed(struct dnvme_leg *leg, struct bio *bio);

/*
 * Handle a read that has succeeded before its confirmation (lease.h). The bio
 * is no longer in flight afterwards. Returns a DM_ENDIO_* value.
 */
int dnvme_hold_unconfirmed_read(struct dnvme_leg *leg, struct bio *bio);

/* Restore the completed @bio to its recorded state at the first submission. */
void dnvme_restore_bio(struct dnvme_leg *leg, struct bio *bio);

/*
 * From now on, hold bios that complete with an error, including those already
 * in flight. Returns -EINVAL if the table has neither hold_on_error nor
 * hold_on_error_later.
 */
int dnvme_hold_on_error(struct dnvme *d);

/* Number of held bios on all legs. The caller holds dnvme->lock. */
unsigned int dnvme_held(const struct dnvme *d);

/*
 * Move the held bios of one leg, or of all legs, to @bios. The caller holds
 * dnvme->lock.
 */
void dnvme_held_take(struct dnvme_leg *leg, struct bio_list *bios);
void dnvme_held_take_all(struct dnvme *d, struct bio_list *bios);

/*
 * Close or open each leg according to its state and that of the target, and
 * move bios that must not stay held to @done. Returns true if the release work
 * has bios to submit. The caller holds dnvme->lock.
 */
bool dnvme_held_reconcile(struct dnvme *d, struct dnvme_completions *done);

/*
 * Push back or fail the bios in @done, and log the failures. Returns the number
 * of failed bios. The caller must not hold dnvme->lock.
 */
unsigned int dnvme_held_complete(struct dnvme *d, struct dnvme_completions *done);

/*
 * Complete the bios that must not stay held. Then, on each leg that may admit,
 * submit the held bios and open the leg. Code that changes the state of a leg
 * in a context where it cannot complete bios also queues this work.
 */
void dnvme_release_work(struct work_struct *work);

/* A suspend begins: move the held bios to @done. The caller holds dnvme->lock. */
void dnvme_hold_suspend(struct dnvme *d, bool noflush, struct dnvme_completions *done);
/* The suspend has ended or was aborted: hold bios again. */
void dnvme_hold_resume(struct dnvme *d);

#endif /* DNVME_HOLD_H */
