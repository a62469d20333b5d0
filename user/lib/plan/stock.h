// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "model/cluster.h"
#include "plan/placement/inventory.h"
#include "plan/placement/request.h"

/// What plan/placement decides by, from the records of a cluster. Pure.
namespace dnvme::plan {

/// Nodes that take their leave are not usable, and disks named in @p absent are left out. Errors:
/// conflict (records that have the same space twice).
Result<placement::Inventory> take_stock(const model::Cluster& cluster,
                                        const std::set<std::string>& absent = {});

placement::Redundancy placement_kind(v1::Redundancy redundancy);
/// The disks that @p rules let in, and whose sectors are no larger than @p sector_bytes, where
/// @p largest is model::largest_sector(). Errors: invalid (a rule that is none).
Result<placement::Selector> selector_of(const v1::PlacementRules& rules, std::uint32_t sector_bytes,
                                        std::uint32_t largest);
/// Whether @p rules let in @p disk, which is of a node of @p cluster.
bool is_let_in(const model::Cluster& cluster, const v1::PlacementRules& rules,
               const v1::Disk& disk);
/// Nodes that @p rules do not let in, with their own labels or with those of any of their disks: no
/// controller goes there unasked.
std::set<std::string> excluded_nodes(const model::Cluster& cluster,
                                     const v1::PlacementRules& rules);

/// What of a disk no slice of @p cluster uses.
placement::FreeSpace free_space(const model::Cluster& cluster, const v1::Disk& disk);
/// Its bytes.
std::uint64_t free_bytes(const model::Cluster& cluster, const v1::Disk& disk);

}  // namespace dnvme::plan
