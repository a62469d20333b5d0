// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "placement/inventory.h"
#include "placement/request.h"

namespace dnvme::plan::placement {

/// A placed leg whose slices are allocated in the inventory.
struct PlacedLeg {
    std::string name;  ///< any unique name; returned in Move::leg
    Redundancy redundancy = Redundancy::none;
    std::vector<Slice> members;
    Selector members_on;
    bool pinned = false;  ///< placed manually; never moved
};

/// One member of a leg that is to be rebuilt on another disk.
struct Move {
    std::string leg;
    std::uint32_t member = 0;  ///< member index
    std::string from;          ///< source disk
    std::string to;            ///< destination disk on the new node
    Extent extent;             ///< on @c to
};

/// Chooses the members to move to a new node: from the fullest disks first, and the largest slices
/// first. Pure.
///
/// There are at most @p max_moves moves, and at most one per leg. The node becomes no fuller than
/// the average of all usable nodes. Each move evens out disk usage and respects the labels, the
/// anti-affinity key and the redundancy. No member ends up sharing a site, rack or node with more
/// members than before, or a disk with any.
///
/// Unusable nodes neither receive nor give members. Errors: not_found (a node or disk), conflict (a
/// leg's slice is not allocated in the inventory).
Result<std::vector<Move>> rebalance(const Inventory& inventory, const std::vector<PlacedLeg>& legs,
                                    const std::string& node, std::uint32_t max_moves);

}  // namespace dnvme::plan::placement
