/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The background work of a sparse member. It frees the unwritten extents of idle
 * regions, moves the data that is beyond the limit, and discards that space.
 */
#ifndef DNVME_MEMBER_SHRINK_H
#define DNVME_MEMBER_SHRINK_H

#include "member.h"

void dnvme_shrink_init(struct dnvme_member *m);
void dnvme_shrink_resume(struct dnvme_member *m);
/* Wait for the current step. The work does nothing from then on, even if it is queued. */
void dnvme_shrink_suspend(struct dnvme_member *m);

#endif /* DNVME_MEMBER_SHRINK_H */
