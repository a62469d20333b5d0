/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store, with the record of one leg. Every change is a compare-and-swap: it fails if the record differs
 * from the copy that the writer has read earlier.
 */
#define SAME(a, b) (a.epoch == b.epoch && a.owner == b.owner && a.member[0] == b.member[0] && \
	a.member[1] == b.member[1] && a.ready == b.ready && a.wait == b.wait && a.unleased == b.unleased)

#define COPY(from, to) \
	to.epoch = from.epoch; to.owner = from.owner; to.member[0] = from.member[0]; \
	to.member[1] = from.member[1]; to.ready = from.ready; to.wait = from.wait; to.unleased = from.unleased

#define FORGET(copy) \
	copy.epoch = 0; copy.owner = 0; copy.member[0] = 0; copy.member[1] = 0; copy.ready = 0; copy.wait = 0; \
	copy.unleased = 0

/* Without compare-and-swap, a writer changes its copy and writes it back, even if it is outdated. */
#ifdef NO_CAS
#define UNCHANGED(copy) (true)
#else
#define UNCHANGED(copy) SAME(copy, store)
#endif

#define LISTED(record) ((record.member[0] == IN_SYNC) + 2 * (record.member[1] == IN_SYNC))
