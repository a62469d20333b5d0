/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The maps of a member on its disk: writing, loading and formatting them. All
 * functions sleep.
 */
#ifndef DNVME_MEMBER_MAPS_H
#define DNVME_MEMBER_MAPS_H

#include "blocks.h"

/* The maps of so many groups are transferred at the same time. */
#define DNVME_BATCH_GROUPS 32U

/* m->region has whole groups, so that a map never refers to a missing region. */
static inline struct dnvme_region *dnvme_group_regions(const struct dnvme_member *m,
						       unsigned int group)
{
	return &m->region[group * DNVME_MEMBER_GROUP_REGIONS];
}

static inline unsigned int dnvme_region_number(const struct dnvme_member *m,
					       const struct dnvme_region *region)
{
	return region - m->region;
}

/* Start to write both copies of a map. Raise m->generation first. */
void dnvme_map_write(struct dnvme_member *m, struct dnvme_batch *batch, unsigned int group);

/* Write both copies of the cell map that covers @slot. Needs the space lock. */
blk_status_t dnvme_cell_map_save(struct dnvme_member *m, unsigned int slot);

/* Fill the regions and the directory, and format the space that is new. */
blk_status_t dnvme_maps_load(struct dnvme_member *m);

#endif /* DNVME_MEMBER_MAPS_H */
