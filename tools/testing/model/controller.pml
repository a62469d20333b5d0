/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A controller. It serves under its epoch until it learns of a later one. It may pause at any point for any
 * time. It may also crash, which loses its state and leaves its bios in flight.
 *
 * Writes never check the lease, so that only invariant 5 can depend on it.
 */
#define C controller[c]
#define HAS(m) (C.list & (1 << m))
#define PASSES_FOR(c, m) (!(controller[c].list & (1 << m)) || member[m].gate[c].open)
#define PASSES(m) PASSES_FOR(c, m)
#define IS_OWNER (store.epoch == C.epoch && store.owner == c)
#define OTHER(m) (1 - (m))

#ifdef NO_LEASE
#define LEASE_HOLDS(c) (true)
#else
#define LEASE_HOLDS(c) (controller[c].unleased || (controller[c].lease != EXPIRED && CONFIRMED(c)))
#endif

/* A gate never reopens in the same epoch. If it admits a probe, it was also open for the earlier read. */
#if defined(CLOCKS_STOP) && !defined(NO_CONFIRM)
#define CONFIRMED(c) (PASSES_FOR(c, 0) && PASSES_FOR(c, 1))
#else
#define CONFIRMED(c) (true)
#endif

#ifdef NO_RECORD
#define TRUSTED 3
#else
#define TRUSTED LISTED(store)
#endif

#ifdef NO_RESEND_DRAIN
#define MAY_SEND (true)
#else
#define MAY_SEND (!G.below)
#endif

#ifdef NO_RETURN_DRAIN
#define MAY_RETURN (true)
#else
#define MAY_RETURN (RECEIPTS(m, store.epoch) && !G.coming && !G.below)
#endif

inline stop_serving()
{
	C.epoch = 0;
	C.list = 0;
	C.done = 0;
	C.lease = EXPIRED;
	C.unleased = 0
}

proctype controllers(byte c)
{
	byte m;
	byte seen_epoch, listed;	/* from the record that it has read: the epoch and the in-sync members */

	do
	/* Read the record. A later step assembles the array from that copy, through the gates. */
	:: atomic {
		C.epoch == 0 && C.job == 0 && seen_epoch == 0 && store.ready && store.owner == c && store.epoch > C.last ->
		seen_epoch = store.epoch;
		listed = TRUSTED
	   }
	:: atomic {
		seen_epoch && C.epoch == 0 ->
		C.list = listed;
		if
		:: C.list && PASSES(0) && PASSES(1) ->
			INV4(!HAS(0) || member[0].disk >= acked);
			INV4(!HAS(1) || member[1].disk >= acked);
			if
			:: C.last -> REACHED(OWNER_AGAIN)
			:: else
			fi;
			C.epoch = seen_epoch;
			C.last = seen_epoch;
			seen_epoch = 0;
			listed = 0
		:: else -> C.list = 0
		fi
	   }
	:: atomic { seen_epoch -> seen_epoch = 0; listed = 0 }

	/* Send the write to a member. Resend it after a lost completion, once no earlier copy is in flight. */
	:: atomic {
		C.epoch && C.job ->
		if
		:: m = 0
		:: m = 1
		fi;
		if
		:: HAS(m) && !(C.done & (1 << m)) && !G.coming && MAY_SEND -> G.coming = C.job
		:: else
		fi;
		m = 0
	   }

	/* Acknowledge the write to the host. */
	:: atomic {
		C.epoch && C.job && (C.done & C.list) == C.list ->
		if
		:: host.waits && host.at == c ->
			INV2(store.member[0] != IN_SYNC || member[0].disk == C.job);
			INV2(store.member[1] != IN_SYNC || member[1].disk == C.job);
			if
			:: C.epoch > 1 -> REACHED(FAILOVER_SERVES)
			:: else
			fi;
			if
			:: host.retries -> REACHED(RETRY_LANDED)
			:: else
			fi;
			acked = C.job;
			host.waits = 0;
			host.retries = 0;
			host.at = 0;
			host.next++
		:: else
		fi;
		C.job = 0;
		C.done = 0
	   }

#ifndef WITHOUT_FAILURES
	/* A member fails. It is recorded as stale, which only the owner can do, and is then dropped. */
	:: atomic {
		C.list == 3 ->
		if
		:: m = 0
		:: m = 1
		fi;
		if
#ifdef NO_COMMIT
		:: C.list = C.list & ~(1 << m)
#endif
		:: IS_OWNER && store.member[OTHER(m)] == IN_SYNC ->
			store.member[m] = STALE;
			C.list = C.list & ~(1 << m)
		:: else
		fi;
		m = 0
	   }

#endif

	/* A stale member returns: its gates are fenced and drained, it is rebuilt, and it becomes in-sync. */
#ifndef WITHOUT_RETURNS
	:: atomic {
		IS_OWNER && (C.list == 1 || C.list == 2) && store.ready ->
		m = (C.list == 1 -> 1 : 0);
		if
		:: store.member[m] == STALE && MAY_RETURN ->
			store.member[m] = REBUILDING;
			member[m].may_open = member[m].may_open | (1 << store.epoch)
		:: store.member[m] == REBUILDING && G.open == OPEN_EPOCH(C.epoch) && C.job == 0 ->
			member[m].disk = member[OTHER(m)].disk;
			C.list = 3
		:: else
		fi;
		m = 0
	   }
	:: atomic {
		IS_OWNER && C.list == 3 && LISTED(store) != 3 ->
		store.member[0] = IN_SYNC;
		store.member[1] = IN_SYNC;
		REACHED(MEMBER_RETURNED)
	   }
#endif

#ifndef WITHOUT_READS
	/* The lease can expire at any time. A successful probe of all members renews it. */
	:: atomic { C.lease != EXPIRED -> C.lease = EXPIRED }
	:: atomic { C.epoch && !C.unleased && C.lease != FRESH && PASSES(0) && PASSES(1) -> C.lease = FRESH }

	/* The volume gets its first standby. Enable the lease, and record that in a later step. */
	:: atomic { C.unleased -> C.unleased = 0 }
	:: atomic { IS_OWNER && !C.unleased && store.unleased -> store.unleased = 0 }
#endif

	/* On learning of a later epoch, hold I/O and disconnect the host. Only then fail the held I/O. */
	:: atomic {
		C.epoch && store.epoch > C.epoch ->
#ifndef NO_HOLD
		if
		:: host.waits && host.at == c -> host.waits = 0; host.at = 0; host.retries = 1
		:: else
		fi;
#endif
		stop_serving()
	   }
	:: atomic {
		C.epoch == 0 && C.job ->
		INV7(!(host.waits && host.at == c));
		C.job = 0
	   }

#ifndef WITHOUT_CRASHES
	/* Crash, which breaks the connection to the host. */
	:: atomic {
		C.epoch ->
		if
		:: host.waits && host.at == c -> host.waits = 0; host.at = 0; host.retries = 1
		:: else
		fi;
		stop_serving();
		C.job = 0
	   }
#endif
	od
}
