/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The fast path of a member, for reads and writes of whole blocks. It never sleeps.
 */
#ifndef DNVME_MEMBER_FAST_H
#define DNVME_MEMBER_FAST_H

#include "member.h"

int dnvme_member_map(struct dm_target *ti, struct bio *bio);

#endif /* DNVME_MEMBER_FAST_H */
