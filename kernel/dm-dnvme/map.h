/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Stripe arithmetic. These functions access no device.
 *
 * Chunks are assigned to the legs round-robin:
 *
 *	target	|0    |1    |2    |3    |4    |5    |
 *	leg 0	|0    |3    |
 *	leg 1	|1    |4    |
 *	leg 2	|2    |5    |
 */
#ifndef DNVME_MAP_H
#define DNVME_MAP_H

#include <linux/log2.h>
#include <linux/types.h>

struct dnvme_geometry {
	u32 nr_legs;
	u32 chunk_sectors;	/* a power of two */
	u8 chunk_shift;
	s8 legs_shift;		/* -1 if nr_legs is not a power of two */
	sector_t leg_len;
};

struct dnvme_location {
	u32 leg;
	sector_t sector;	/* relative to the leg's offset */
};

struct dnvme_extent {
	sector_t start;		/* relative to the leg's offset */
	sector_t len;
};

void dnvme_geometry_init(struct dnvme_geometry *geo, u32 nr_legs,
			 u32 chunk_sectors, sector_t len);

/* Map @sector, relative to the start of the target, to a leg and a sector on it. */
struct dnvme_location dnvme_map_sector(const struct dnvme_geometry *geo, sector_t sector);

/* Return the part of [@start, @start + @len) that is on @leg. It may be empty. */
struct dnvme_extent dnvme_map_range(const struct dnvme_geometry *geo, u32 leg,
				    sector_t start, sector_t len);

#endif /* DNVME_MAP_H */
