/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The invariants. Each assertion contains the name of its invariant, because spin prints the text of
 * a failed assertion. With -DINVARIANT=n, only invariant n is checked.
 */
#ifndef INVARIANT
#define INVARIANT 0
#endif

hidden byte INV1_fence, INV2_acknowledge, INV3_one_owner, INV4_freshness, INV5_no_stale_read, INV6_retry, INV7_hold_then_fail;

#define CHECK_(n, name, holds) if :: INVARIANT == 0 || INVARIANT == n -> assert(name || (holds)) :: else fi

#define INV1(holds) CHECK_(1, INV1_fence, holds)
#define INV2(holds) CHECK_(2, INV2_acknowledge, holds)
#define INV3(holds) CHECK_(3, INV3_one_owner, holds)
#define INV4(holds) CHECK_(4, INV4_freshness, holds)
#define INV5(holds) CHECK_(5, INV5_no_stale_read, holds)
#define INV6(holds) CHECK_(6, INV6_retry, holds)
#define INV7(holds) CHECK_(7, INV7_hold_then_fail, holds)

/* States that the model must reach. With -DREACH=n, the search must fail an assertion at state n. */
#ifndef REACH
#define REACH 0
#endif

hidden byte reached_;

#define FAILOVER_SERVES 1	/* a write acknowledged under a later epoch than the first */
#define MEMBER_RETURNED 2	/* a stale member is in-sync again */
#define LEASE_WAITED    3	/* an owner change that waited for a lease to expire */
#define OWNER_AGAIN     4	/* a controller owns the leg again, after a crash or after another owner */
#define RETRY_LANDED    5	/* a write sent on two paths, acknowledged on the second */
#define REACHED(point)  if :: REACH == point -> assert(reached_) :: else fi
