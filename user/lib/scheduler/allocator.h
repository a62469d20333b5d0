// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "placement/free_space.h"

namespace dnvme::plan {

/// Allocates the slices of members on the disks of their nodes. It keeps track of its own
/// allocations. Pure. The cluster must outlive it.
///
/// In all methods, @p member is or replaces a member of @p leg, which is a leg of @p volume.
class Allocator {
  public:
    /// No member is extended onto the disks named in @p excluded, unless it is there already.
    explicit Allocator(const model::Cluster& cluster, std::set<std::string> excluded = {})
        : cluster_(cluster), excluded_(std::move(excluded)) {}

    /// Whether a member of @p leg may be extended onto @p disk of its node. The disk must be
    /// healthy, suit the volume, and hold no member of a redundant leg.
    [[nodiscard]] bool suits(const v1::Volume& volume, const v1::Leg& leg,
                             const v1::Disk& disk) const;
    /// Returns the disks on which the member can grow: its own ones, and then the suitable ones of
    /// its node. Empty if its first disk has no record.
    [[nodiscard]] std::vector<const v1::Disk*> disks_for(const v1::Volume& volume,
                                                         const v1::Leg& leg,
                                                         const v1::LogicalDisk& member) const;

    /// Extends the member to @p bytes, which also allocates an unallocated slice. It grows in place
    /// if possible, then on its own disks, and then on the suitable disks with the most free space.
    /// Returns where the new space is. Errors, which change nothing and are worded to follow the
    /// name of the member: no_space, precondition (its disk has no record).
    Result<std::string> extend(const v1::Volume& volume, const v1::Leg& leg,
                               v1::LogicalDisk& member, std::uint64_t bytes);
    /// Gives an empty member, which names its first disk, @p bytes. Errors: as extend().
    Status allocate(const v1::Volume& volume, const v1::Leg& leg, v1::LogicalDisk& member,
                    std::uint64_t bytes);
    /// Frees the slices of a member that is dropped.
    void release(const v1::LogicalDisk& member);

    placement::FreeSpace& space_of(const v1::Disk& disk);

  private:
    Result<std::string> take(const std::vector<const v1::Disk*>& disks, v1::LogicalDisk& member,
                             std::uint64_t bytes);

    const model::Cluster& cluster_;
    const std::set<std::string> excluded_;
    std::map<std::string, placement::FreeSpace> spaces_;  ///< by disk uuid
};

}  // namespace dnvme::plan
