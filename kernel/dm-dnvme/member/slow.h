/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The slow path of a member. It sleeps, holds the range lock and reads into
 * private memory, so its verdict on a block is final. It serves partial blocks,
 * the windows, and every request that the fast path cannot complete.
 */
#ifndef DNVME_MEMBER_SLOW_H
#define DNVME_MEMBER_SLOW_H

#include "request.h"

/* Release the resources of @rq, and start it again in the slow path. Any context. */
void dnvme_slow_queue(struct dnvme_request *rq);

#endif /* DNVME_MEMBER_SLOW_H */
