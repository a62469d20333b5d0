/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A pause is a hold that cannot outlive the process that owns it. User space
 * takes snapshots of the thin legs during a pause.
 *
 * dm-thin corrupts the origin if it creates a snapshot while writes are in
 * flight. I/O must therefore not resume while any thread of the owner may still
 * be inside that ioctl, even if the process has been killed.
 *
 *	unpaused:	pause H1 H2 unpause S1 S2
 *	lapsed:		pause H1 (owner exits, or limit) S1 unpause=ETIMEDOUT
 *	fenced:		pause H1 fence unpause=ETIMEDOUT
 *	suspended:	pause H1 suspend S1
 *
 * This file tracks the owner and the time limit. gate.c changes the state.
 * Unless noted otherwise, the caller holds dnvme->lock.
 */
#ifndef DNVME_PAUSE_H
#define DNVME_PAUSE_H

#include "dnvme.h"

static inline bool dnvme_is_paused(const struct dnvme *d)
{
	return d->pause.owner;
}

/*
 * Return a reference to the process @nr of the caller's pid namespace, or NULL
 * if it does not exist or has exited. Needs no lock.
 */
struct pid *dnvme_pause_find_owner(u64 nr);

/* Record a new pause. Takes its own reference to @owner. */
void dnvme_pause_begin(struct dnvme *d, struct pid *owner);

/* Let the pause lapse in @ms at the latest. An earlier limit stays in effect. */
void dnvme_pause_limit(struct dnvme *d, unsigned int ms);

/* Return why the pause has lapsed. If it has not, schedule the next poll and return NULL. */
const char *dnvme_pause_poll(struct dnvme *d);

/* End the pause, and discard all that a snapshot invalidates. The legs must still be closed. */
void dnvme_pause_end(struct dnvme *d);

/* For the destructor, without the lock. May sleep. */
void dnvme_pause_exit(struct dnvme *d);

#endif /* DNVME_PAUSE_H */
