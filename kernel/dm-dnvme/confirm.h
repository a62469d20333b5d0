/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * confirm_reads: no stale read without trust in a clock.
 *
 * A machine that stood still together with its clock takes its lease for valid,
 * while others have waited it out and written since. They have fenced one of the
 * devices that it probes before they did. So a read is admitted only when each of
 * these has answered a probe that was sent after the read had come. The clock
 * only says which of two things came first. (ReadIndex of Raft does the same:
 * Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.4.)
 *
 *	confirmed:	H1 P C S1		1 is a read; a write is A S at once
 *	in rounds:	H1 H2 H3 P C S1 P C S2 S3	the first P was sent before H2
 *	unconfirmed:	H1 P E H2 P C S2 P C S1	2 is a write; P E ends the lease
 *	fenced:		H1 F P C X1
 *
 * (tokens as in lease.h.) Reads wait here only while their leg admits, and are
 * then neither held nor in flight. When it is shut they are held like any bio,
 * and a release brings them here again.
 *
 * All but dnvme_must_confirm() with dnvme->lock held.
 */
#ifndef DNVME_CONFIRM_H
#define DNVME_CONFIRM_H

#include "break.h"
#include "dnvme.h"

static inline bool dnvme_must_confirm(const struct dnvme_leg *leg, const struct bio *bio)
{
	return leg->dnvme->lease.confirms && bio_op(bio) == REQ_OP_READ && !dnvme_break_lease();
}

/* Takes a read, and has probes sent for it unless a round is under way. */
void dnvme_confirm_read(struct dnvme_leg *leg, struct bio *bio);

/* Whether a read waits for a success that is newer than the last. */
bool dnvme_confirm_wanted(const struct dnvme_leg *leg);

/* A probe is back: sees to the reads that it confirms, and to the next round. */
void dnvme_confirm_review(struct dnvme_leg *leg);

/* Takes the oldest read if it is confirmed; otherwise returns NULL. */
struct bio *dnvme_take_confirmed(struct dnvme_leg *leg);

/* The leg admits no more: its reads are held. */
void dnvme_hold_unconfirmed(struct dnvme_leg *leg);

#endif /* DNVME_CONFIRM_H */
