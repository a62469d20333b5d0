/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the model: the record in the store, the gates and disks, the controllers and the host. */

#define STALE      0
#define IN_SYNC    1
#define REBUILDING 2

typedef Record {
	byte epoch;
	byte owner;
	byte member[MEMBERS];
	bit ready;	/* all receipts have arrived, so the owner may be admitted */
	bit wait;	/* a member was excluded without a receipt, so the lease must expire first */
	bit unleased;	/* the volume has its first standby, but the owner does not use a lease yet */
};

Record store;
byte owner_of[EPOCHS + 1];	/* the owner of each epoch, plus one; for invariant 3 and for late commands */

typedef Gate {
	byte open;		/* the epoch of the last open; 0: closed */
	byte epoch;
	byte receipt;		/* the epoch of the last fence that has drained */
	byte coming;		/* a write in flight to the gate; 0: none */
	byte below;		/* a write that was admitted */
	byte below_epoch;	/* the epoch in which it was admitted */
};

typedef Member {
	Gate gate[CONTROLLERS];
	byte disk;		/* the last write that landed */
	byte may_open;		/* a bit for each epoch whose owner may be admitted */
};

Member member[MEMBERS];

#define EXPIRED 0
#define OLD     1	/* last renewed before a coordinator began to wait */
#define FRESH   2

typedef Controller {
	byte epoch;	/* the epoch in which it serves; 0: not serving */
	byte last;	/* the highest epoch in which it has served */
	byte list;	/* a bit for each member of its array */
	byte job;	/* the current write from the host */
	byte done;	/* a bit for each member that has completed that write */
	byte lease;
	bit unleased;	/* it serves without a lease, as a volume without a standby does */
};

Controller controller[CONTROLLERS];

typedef Host {
	byte next;	/* the current write */
	byte at;	/* the controller to which it was sent */
	bit waits;	/* it is in flight */
	bit retries;	/* it has been sent before */
};

Host host;
byte acked;	/* the last write that was acknowledged */
