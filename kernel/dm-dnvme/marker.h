/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The option "lost_marker". A sector that holds the marker in one of its first
 * slots stands for lost data. The layers below copy it like any other data.
 */
#ifndef DNVME_MARKER_H
#define DNVME_MARKER_H

#include "dnvme.h"

/* Whether the completed read @bio has returned a marked sector. Its iterator was recorded. */
bool dnvme_read_is_marked(const struct dnvme *d, struct bio *bio);

#endif /* DNVME_MARKER_H */
