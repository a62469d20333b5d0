// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/layout.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/sparse_legs.h"

/// Allocates space for a growing volume. Pure.
namespace dnvme::plan {

struct GrownVolume {
    v1::Volume volume;
    /// One sentence per member that describes its new space.
    std::vector<std::string> notes;
};

/// Returns @p volume, a volume of @p cluster, with the pools of @p layout. Each member is extended
/// on the disks of its node (allocator.h). If the arrays must grow, members that were rebuilding
/// become stale. Errors: no_space (names the member, the disk and the missing amount), precondition
/// (a member's disk has no record; a parity array must grow while a member is not in-sync), invalid
/// (see grow_sparse_legs()).
Result<GrownVolume> grow_pools(const model::Cluster& cluster, v1::Volume volume,
                               const LegLayout& layout);

/// Like grow_pools(), and also resizes the volume.
Result<GrownVolume> grow_legs(const model::Cluster& cluster, v1::Volume volume,
                              const VolumeLayout& layout);

/// Grows the pools to layout_needed(), if they are smaller. With @p is_generous, adds some
/// space for later if the disks have it. Errors: as these two functions.
Result<GrownVolume> fit_pools(const model::Cluster& cluster, const v1::Volume& volume,
                              bool is_generous = false);

/// Grows pools that are running out of space. A thin pool gets a new margin, or the part of it
/// that the disks have. A pool that covers its demand gets spare blocks. As a last resort, a stale
/// member gets an unallocated slice (model/slices.h). Errors: as grow_pools().
Result<v1::Volume> refill_pools(const model::Cluster& cluster, const v1::Volume& volume,
                                PoolReading reading = {});

/// Returns how much refill_pools() can still add to each member. The search ends at @p most,
/// rounded up to whole MiB.
std::uint64_t growth_room(const model::Cluster& cluster, const v1::Volume& volume,
                          std::uint64_t most);

/// Checks that all members are in-sync, which is required for new space to be consistent on all of
/// them unless they are sparse. Errors: precondition.
Status check_whole(const v1::Volume& volume);

}  // namespace dnvme::plan
