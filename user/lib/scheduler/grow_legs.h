// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/layout.h"

/// Allocates space for a growing volume. Pure.
namespace dnvme::plan {

struct GrownVolume {
    v1::Volume volume;
    /// One sentence per member that describes its new space.
    std::vector<std::string> notes;
};

/// Returns @p volume, a volume of @p cluster, grown to @p layout. Each member is extended on its
/// own disk: in place if the following space is free, otherwise by one contiguous slice. Errors:
/// no_space (names the member, the disk and the missing amount), precondition (a member's disk has
/// no record).
Result<GrownVolume> grow_legs(const model::Cluster& cluster, v1::Volume volume,
                              const model::VolumeLayout& layout);

/// Returns a thin volume with its pools grown by one increment or, with @p spare, any volume with
/// more spare blocks. Members that were rebuilding become stale. Errors: as grow_legs();
/// precondition (a member of a parity leg is not in-sync).
Result<v1::Volume> grow_pools(const model::Cluster& cluster, v1::Volume volume, bool spare = false);

/// Checks that all members are in-sync, which is required for new space to be consistent on all of
/// them. Errors: precondition.
Status check_whole(const v1::Volume& volume);

}  // namespace dnvme::plan
