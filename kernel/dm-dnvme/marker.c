// SPDX-License-Identifier: GPL-2.0-only

#include <linux/highmem.h>

#include "marker.h"
#include "member/blocks.h"

static bool dnvme_sector_is_marked(const u64 *sector, const u64 *marker)
{
	unsigned int slot;

	for (slot = 0; slot < DNVME_MARKER_SLOTS; slot++, sector += 2)
		if (unlikely(sector[0] == marker[0]) && sector[1] == marker[1])
			return true;
	return false;
}

/* The slots of a sector that spans two segments are copied first. */
bool dnvme_read_is_marked(const struct dnvme *d, struct bio *bio)
{
	const u64 *marker = d->spec.opts.lost_marker;
	struct bvec_iter iter = dnvme_bio_io(bio)->iter;
	bool is_marked = false;

	while (iter.bi_size && !is_marked) {
		u64 slots[DNVME_MARKER_SLOTS * DNVME_MARKER_BYTES / sizeof(u64)];
		struct bio_vec vec = bio_iter_iovec(bio, iter);
		unsigned int at;
		void *data;

		if (unlikely(vec.bv_len < SECTOR_SIZE)) {
			dnvme_bio_fetch(bio, &iter, slots, sizeof(slots));
			bio_advance_iter(bio, &iter, SECTOR_SIZE - sizeof(slots));
			is_marked = dnvme_sector_is_marked(slots, marker);
			continue;
		}
		data = bvec_kmap_local(&vec);
		for (at = 0; at + SECTOR_SIZE <= vec.bv_len; at += SECTOR_SIZE)
			is_marked |= dnvme_sector_is_marked(data + at, marker);
		kunmap_local(data);
		bio_advance_iter_single(bio, &iter, at);
	}
	return is_marked;
}
