/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The maps of a member: formatting, loading, and the dirty marks of its regions.
 *
 * A write starts only while the dirty mark of its region is durable. The mark is
 * removed only when no write is in flight and all tables of the region are
 * saved. A checksum on the disk can therefore be outdated only in a dirty
 * region. Loading turns each dirty mark into unchecked extents.
 */
#ifndef DNVME_MEMBER_REGIONS_H
#define DNVME_MEMBER_REGIONS_H

#include "member.h"

/* Returns 0 or -ENOMEM. dnvme_regions_exit() is safe after a failure. */
int dnvme_regions_init(struct dnvme_member *m);
void dnvme_regions_exit(struct dnvme_member *m);

/* Start to load the maps if they are not loaded. */
void dnvme_regions_resume(struct dnvme_member *m);
/* Save all tables and remove the dirty marks. The member has no bio. Sleeps. */
void dnvme_regions_suspend(struct dnvme_member *m);

static inline bool dnvme_regions_loaded(const struct dnvme_member *m)
{
	return smp_load_acquire(&m->state) == DNVME_MEMBER_LOADED; /* see dnvme_regions_load() */
}

/* Wait until the maps are loaded. An earlier failure causes another attempt. */
blk_status_t dnvme_regions_wait(struct dnvme_member *m);

/* Register a write. The first function fails if the region is not dirty, and the second sleeps. */
bool dnvme_region_try_begin_write(struct dnvme_region *region);
blk_status_t dnvme_region_begin_write(struct dnvme_member *m, struct dnvme_region *region);
void dnvme_region_end_write(struct dnvme_region *region);

/* The state of the extent of @block. To set it, the caller must have a registered write. */
bool dnvme_extent_is_unchecked(const struct dnvme_member *m, u64 block);
void dnvme_extent_set_unchecked(struct dnvme_member *m, u64 block);
void dnvme_extent_set_checked(struct dnvme_member *m, u64 block);

/*
 * Count the unchecked extents, and store the first of them from @first on in
 * *@next, or DNVME_MEMBER_NO_EXTENT. The result is 0 until the maps are loaded.
 */
unsigned int dnvme_regions_unchecked(const struct dnvme_member *m, unsigned int first,
				     unsigned int *next);

#endif /* DNVME_MEMBER_REGIONS_H */
