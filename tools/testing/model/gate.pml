/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The gates. Each member has one for each controller, above its disk. Every command carries an epoch. An owner
 * change uses two gate epochs, the lower for the fence and the higher for the open. The gates of the new owner
 * can therefore be fenced like all others.
 *
 * A bio is first in flight to the gate, then admitted below the gate, and finally on the disk. It may be lost
 * before it is admitted, and each stage may take any time.
 */
#define FENCE_EPOCH(epoch) (2 * (epoch))
#define OPEN_EPOCH(epoch)  (2 * (epoch) + 1)

#define G member[m].gate[c]

#ifdef NO_DRAIN
#define DRAINED (true)
#else
#define DRAINED (G.below == 0)
#endif

/* All gates of member m have the receipt of the epoch. */
#ifdef NO_FENCE_ALL
#define RECEIPTS(m, e) (owner_of[e - 1] == 0 || \
	member[m].gate[owner_of[e - 1] - 1].receipt >= FENCE_EPOCH(e))
#else
#define RECEIPTS(m, e) (member[m].gate[0].receipt >= FENCE_EPOCH(e) && \
	member[m].gate[1].receipt >= FENCE_EPOCH(e))
#endif

/* A bio that fails is held. Without this protection, the host gets the error. */
#ifdef NO_HOLD
#define REFUSED(c) INV7(!(host.waits && host.at == c && controller[c].job))
#else
#define REFUSED(c) skip
#endif

/*
 * Issues the receipt of a fence as soon as the gate has drained. The coordinator may see it at any later time.
 * The gate keeps its latest receipt.
 */
#define ANSWER if :: G.epoch % 2 == 0 && DRAINED -> G.receipt = G.epoch :: else fi

proctype gates(byte m; byte c)
{
	byte e;

	do
	/* The member's agent fences with an epoch that may be outdated. The gate accepts only a higher one. */
	:: atomic {
		e = 2;
		do
		:: e < store.epoch -> e++
		:: break
		od;
		if
		:: e <= store.epoch && G.epoch < FENCE_EPOCH(e) ->
			G.epoch = FENCE_EPOCH(e);
#ifndef NO_FENCE
			G.open = 0;
#endif
			ANSWER
		:: else
		fi;
		e = 0
	   }

	/* The agent opens the gate, also with an epoch that may be outdated. */
	:: atomic {
		e = 2;
		do
		:: e < EPOCHS -> e++
		:: break
		od;
		if
		:: (member[m].may_open & (1 << e)) && owner_of[e] == c + 1 && G.epoch < OPEN_EPOCH(e) && G.below == 0 ->
			G.epoch = OPEN_EPOCH(e);
			G.open = G.epoch
		:: else
		fi;
		e = 0
	   }

	/* A write reaches the gate, or is lost. If the gate refuses it, the sender holds it. */
	:: atomic {
		(G.coming && G.open && !G.below) ->
		G.below = G.coming;
		G.below_epoch = G.open;
		G.coming = 0
	   }
#ifdef NO_RESEND_DRAIN
	/* A resent write overtakes its first copy, which is still below the gate. */
	:: atomic {
		(G.coming && G.open && G.below) ->
		member[m].disk = G.coming;
		if
		:: controller[c].job == G.coming -> controller[c].done = controller[c].done | (1 << m)
		:: else
		fi;
		G.coming = 0
	   }
#endif
	:: atomic { G.coming && !G.open -> G.coming = 0; REFUSED(c) }
	:: atomic { G.coming -> G.coming = 0 }

	/* The write reaches the disk. The controller may never act on the completion, as if it were lost. */
	:: atomic {
		G.below ->
		INV1(G.below_epoch >= G.receipt);
		INV6(store.member[m] != IN_SYNC || G.below >= acked);
		member[m].disk = G.below;
		if
		:: controller[c].job == G.below -> controller[c].done = controller[c].done | (1 << m)
		:: else
		fi;
		G.below = 0;
		G.below_epoch = 0;
		ANSWER
	   }
	od
}
