/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A coordinator, which changes the owner. It may crash or pause after any step. There are two, so that one can
 * take over while the other still acts as the leader. All state that a successor needs is in the store.
 */
#define LEFT_IN(m) (was.member[m] == IN_SYNC)

#ifdef NO_RECEIPTS
#define ALL_RECEIPTS (true)
#else
#define ALL_RECEIPTS ((!LEFT_IN(0) || RECEIPTS(0, was.epoch)) && (!LEFT_IN(1) || RECEIPTS(1, was.epoch)))
#endif

#ifdef NO_WAIT_RECORDED
#define MUST_WAIT must_wait	/* known only to the coordinator that excluded a member */
#else
#define MUST_WAIT was.wait
#endif

#ifdef NO_RECORD
#define ADMITTED(m) (true)
#else
#define ADMITTED(m) LEFT_IN(m)
#endif

#ifdef NO_FIRST_LEASE
#define MAY_CHANGE (true)
#else
#define MAY_CHANGE (!was.unleased)
#endif

#define AGE(lease) if :: lease == FRESH -> lease = OLD :: else fi
#ifdef CLOCKS_STOP
#define LEASES_EXPIRED (true)	/* the coordinator has waited, but the lease may still be valid */
#else
#define LEASES_EXPIRED (controller[0].lease != OLD && controller[1].lease != OLD)
#endif

inline raise_epoch(new_owner)
{
	INV3(was.epoch + 1 > store.epoch && owner_of[was.epoch + 1] == 0);
	COPY(was, store);
	store.epoch++;
	store.owner = new_owner;
	owner_of[store.epoch] = new_owner + 1;
	store.ready = 0;
	if :: store.member[0] == REBUILDING -> store.member[0] = STALE :: else fi;
	if :: store.member[1] == REBUILDING -> store.member[1] = STALE :: else fi
}

inline exclude(m)
{
	COPY(was, store);
	store.member[m] = STALE;
	store.wait = 1;
	must_wait = 1
}

inline admit_owner()
{
	COPY(was, store);
	store.ready = 1;
	if :: ADMITTED(0) -> member[0].may_open = member[0].may_open | (1 << store.epoch) :: else fi;
	if :: ADMITTED(1) -> member[1].may_open = member[1].may_open | (1 << store.epoch) :: else fi
}

proctype coordinators()
{
	Record was;		/* the copy of the record that it has read */
	bit waits;		/* it is waiting for the previous owner's lease to expire */
	bit must_wait;

	do
	:: atomic { was.epoch == 0 -> COPY(store, was) }

	/* Start an owner change, even if the previous one is incomplete. */
	:: atomic {
		was.epoch && was.epoch < EPOCHS && !waits && MAY_CHANGE ->
		if
		:: UNCHANGED(was) -> raise_epoch(0)
		:: UNCHANGED(was) -> raise_epoch(1)
		:: else
		fi;
		FORGET(was);
		must_wait = 0
	   }

#ifndef WITHOUT_FAILURES
	/* Exclude a member that has given no receipt, but never the last in-sync member. */
	:: atomic {
		was.epoch && !was.ready && !waits && LEFT_IN(0) && LEFT_IN(1) ->
		if
		:: UNCHANGED(was) -> exclude(0)
		:: UNCHANGED(was) -> exclude(1)
		:: else
		fi;
		FORGET(was)
	   }

#endif

	/* Once all receipts have arrived, wait for the lease to expire. */
	:: atomic {
		was.epoch && !was.ready && !waits && MUST_WAIT && ALL_RECEIPTS ->
		AGE(controller[0].lease);
		AGE(controller[1].lease);
		waits = 1
	   }
	:: atomic {
		waits && LEASES_EXPIRED ->
		if
		:: UNCHANGED(was) -> COPY(was, store); store.wait = 0; REACHED(LEASE_WAITED)
		:: else
		fi;
		FORGET(was);
		waits = 0;
		must_wait = 0
	   }

	/* All receipts have arrived, so admit the new owner. */
	:: atomic {
		was.epoch && !was.ready && !waits && !MUST_WAIT && ALL_RECEIPTS ->
		if
		:: UNCHANGED(was) -> admit_owner()
		:: else
		fi;
		FORGET(was)
	   }

	/* Crash. */
	:: atomic { was.epoch -> FORGET(was); waits = 0; must_wait = 0 }
	od
}
