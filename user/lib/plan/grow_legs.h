// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/layout.h"

/// Space for a volume that grows. Pure.
namespace dnvme::plan {

struct GrownVolume {
    v1::Volume volume;
    /// What each member gets, one sentence each.
    std::vector<std::string> notes;
};

/// @p volume, one of @p cluster, with the sizes of @p layout. Every member has what it lacks from
/// its own disk: directly behind what it has if that is free, else wherever there is room for it in
/// one piece. Errors: no_space (says which member on which disk lacks how much), precondition (the
/// store does not know the disk of a member).
Result<GrownVolume> grow_legs(const model::Cluster& cluster, v1::Volume volume,
                              const model::VolumeLayout& layout);

/// A thin volume whose pools have got one more share, or with @p spare any whose pools have got
/// spare blocks; members that were being rebuilt are stale.
/// Errors: as grow_legs(), and precondition (with parity, a member is not in sync).
Result<v1::Volume> grow_pools(const model::Cluster& cluster, v1::Volume volume, bool spare = false);

/// New space is equal on all members only if what they have is. Error: precondition.
Status check_whole(const v1::Volume& volume);

}  // namespace dnvme::plan
