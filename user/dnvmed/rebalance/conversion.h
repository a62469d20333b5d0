// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "rebalance/drain.h"

/// Gives checksums to the members that lack them. Each such member moves to new space on its own
/// node, preferably on its own disk, so the placement of the volume does not change.
namespace dnvme::daemon {

/// A conversion starts only while fewer members than this are being rebuilt or moved.
inline constexpr int kMostConversions = 2;

/// Starts the next moves, one at a time for each volume, and marks the members that lack the space.
/// Without @p converts_all, only conversions that have begun continue. Pure, except for generating
/// uuids.
std::vector<Step> conversion_steps(const model::Cluster& recorded, const store::Statuses& statuses,
                                   bool converts_all = true);

/// Marks the conversion of @p volume as begun. Precondition: no scrub of it is running, because a
/// leg with checksums is scrubbed in another order.
void begin_conversion(v1::Volume& volume);

}  // namespace dnvme::daemon
