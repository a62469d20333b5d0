/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host and a reader. The host writes 1, 2, ... to one block, and waits for each acknowledgement. After a
 * disconnect or a timeout, it resends the write to any controller that reports the ANA state optimized, while
 * the first copy stays in flight. The reader can use any controller that serves.
 */
proctype hosts()
{
	byte c;

	do
	:: atomic {
		!host.waits && host.next <= WRITES ->
		if
		:: c = 0
		:: c = 1
		fi;
		if
		:: controller[c].epoch && controller[c].job == 0 ->
			controller[c].job = host.next;
			controller[c].done = 0;
			host.at = c;
			host.waits = 1
		:: else
		fi;
		c = 0
	   }
	:: atomic { host.waits -> host.waits = 0; host.at = 0; host.retries = 1 }
	od
}

#ifndef WITHOUT_READS
/*
 * A serving controller reads from any member of its array whose gate is open. READS_OLD is true if such a read
 * could now return data that is older than the last acknowledged write.
 */
#define READS_OLD(c, m) (controller[c].epoch && LEASE_HOLDS(c) && (controller[c].list & (1 << m)) && \
	member[m].gate[c].open && member[m].disk < acked)

active proctype reader()
{
	atomic { READS_OLD(0, 0) || READS_OLD(0, 1) || READS_OLD(1, 0) || READS_OLD(1, 1) -> INV5(false) }
}
#endif
