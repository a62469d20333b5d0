// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "model/cluster.h"
#include "placement/inventory.h"
#include "placement/request.h"

/// Converts the records of a cluster into the input of the placement library. Pure.
namespace dnvme::plan {

/// Builds the inventory. Evacuating nodes are unusable, and the disks named in @p absent are
/// omitted. Errors: conflict (two records claim the same space).
Result<placement::Inventory> build_inventory(const model::Cluster& cluster,
                                             const std::set<std::string>& absent = {});

placement::Redundancy placement_kind(v1::Redundancy redundancy);
/// Returns a selector for the disks that match @p rules and whose sectors are no larger than @p
/// sector_bytes. @p largest is model::largest_sector(). Errors: invalid (a malformed rule).
Result<placement::Selector> selector_of(const v1::PlacementRules& rules, std::uint32_t sector_bytes,
                                        std::uint32_t largest);
/// Whether @p disk, which is on a node of @p cluster, matches @p rules.
bool is_let_in(const model::Cluster& cluster, const v1::PlacementRules& rules,
               const v1::Disk& disk);
/// Returns the nodes that match @p rules neither by their own labels nor by those of any of their
/// disks. No controller is placed there automatically.
std::set<std::string> excluded_nodes(const model::Cluster& cluster,
                                     const v1::PlacementRules& rules);

/// Returns the extents of a disk that no slice in @p cluster uses.
placement::FreeSpace free_space(const model::Cluster& cluster, const v1::Disk& disk);
/// Returns the total size of free_space().
std::uint64_t free_bytes(const model::Cluster& cluster, const v1::Disk& disk);

}  // namespace dnvme::plan
