/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owner change of one leg: two controllers, a mirror of two members, two coordinators, one host.
 * README.md describes the model, the searches and the protections.
 */
#define CONTROLLERS 2
#define MEMBERS 2
#ifndef EPOCHS
#define EPOCHS 2	/* the highest epoch, which limits the number of owner changes */
#endif
#ifndef WRITES
#define WRITES 2
#endif

#include "invariants.pml"
#include "state.pml"
#include "store.pml"
#include "gate.pml"
#include "controller.pml"
#include "coordinator.pml"
#include "host.pml"

inline open_gate(m)
{
	member[m].gate[0].open = OPEN_EPOCH(1);
	member[m].gate[0].epoch = OPEN_EPOCH(1);
	member[m].gate[0].receipt = FENCE_EPOCH(1);
	member[m].gate[1].epoch = FENCE_EPOCH(1);
	member[m].gate[1].receipt = FENCE_EPOCH(1)
}

/* Controller 0 serves under epoch 1. All members are in-sync and have given their receipts. */
init
{
	atomic {
		store.epoch = 1;
		store.owner = 0;
		store.member[0] = IN_SYNC;
		store.member[1] = IN_SYNC;
		store.ready = 1;
		owner_of[1] = 1;
		open_gate(0);
		open_gate(1);
		controller[0].epoch = 1;
		controller[0].last = 1;
		controller[0].list = 3;
#ifdef FIRST_STANDBY
		store.unleased = 1;
		controller[0].unleased = 1;
#elif !defined(WITHOUT_READS)
		controller[0].lease = FRESH;
#endif
		host.next = 1;
		run gates(0, 0);
		run gates(0, 1);
		run gates(1, 0);
		run gates(1, 1);
		run controllers(0);
		run controllers(1);
		run coordinators();
#ifndef ONE_COORDINATOR
		run coordinators();
#endif
		run hosts()
	}
}
