/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * State changes of a gate: fence, drain, open, hold, release and pause. This is
 * the implementation of invariant 1; see
 * Documentation/internals/write-ordering.rst.
 *
 * The traces below show the permitted order of events. Each has a KUnit case.
 *
 *	A(e)	a bio is admitted under epoch e
 *	S	the bio is submitted to the underlying device
 *	C	the bio completes
 *	H	a bio is held
 *	X	a held bio fails
 *	F(e)	a fence raises the epoch to e and closes the gate
 *	R, U	the receipt reports drained (R) or undrained (U)
 *	O(e)	the gate is opened with epoch e
 *
 *	drained:	A(1) S F(2) C R		R waits for every C
 *	closed:		F(2) H			never F(2) A(1) S
 *	undrained:	A(1) S F(2) U C		U after drain_ms; a later drain gives R
 *	reopened:	F(2) R O(3) A(3) S
 *	refused:	F(2) H O(3)=EBUSY X O(3)	the held bio is never submitted
 *	too early:	A(1) S F(2) U O(3)=EBUSY C R O(3)
 */
#ifndef DNVME_GATE_H
#define DNVME_GATE_H

#include "dnvme.h"

/*
 * Apply @event, which is not a pause, to the target. Only fence and open use
 * @epoch. Returns 0, or a negative errno and a log message in *@reason. Events
 * that drain may sleep and fill in @receipt, which reports undrained if the wait
 * exceeded @drain_ms.
 */
int dnvme_gate_event(struct dnvme *d, enum dnvme_event event, u64 epoch,
		     unsigned int drain_ms, struct dnvme_receipt *receipt,
		     const char **reason);

/*
 * Apply the message @event to one leg. Returns 0, or a negative errno and a log
 * message in *@reason.
 */
int dnvme_leg_event(struct dnvme_leg *leg, enum dnvme_leg_event event, const char **reason);

/*
 * Begin a pause (pause.h) that belongs to the process @pid, or limit the current
 * pause to @ms from now. Both return 0, or a negative errno and a log message
 * in *@reason.
 */
int dnvme_gate_pause(struct dnvme *d, u64 pid, const char **reason);
int dnvme_gate_limit_pause(struct dnvme *d, unsigned int ms, const char **reason);

/* End the pause if it has lapsed. */
void dnvme_gate_pause_work(struct work_struct *work);

/* A suspend begins: end a pause, and then fail or push back what stays held. */
void dnvme_gate_suspend(struct dnvme *d, bool noflush);

#endif /* DNVME_GATE_H */
