/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The dirty marks of the regions, and the work that loads and writes the maps.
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

/* Write the map of a region, and wait. This also makes the region dirty. */
blk_status_t dnvme_region_save(struct dnvme_member *m, struct dnvme_region *region);
/* Write it within a second. */
void dnvme_region_save_later(struct dnvme_member *m, const struct dnvme_region *region);

#endif /* DNVME_MEMBER_REGIONS_H */
