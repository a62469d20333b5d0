// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/layout.h"
#include "model/sectors.h"
#include "placement/place_one.h"
#include "plan/layers/thin/layout.h"

/// Places new legs by translating between the cluster records and the placement library. Pure,
/// except that it generates uuids.
namespace dnvme::plan {

/// Manually chosen disk names, by leg and member. Empty for automatic placement.
using Pins = std::vector<std::vector<std::string>>;

/// The requested disk for one member. Indices are zero-based.
struct Pin {
    std::uint32_t leg = 0;
    std::uint32_t member = 0;
    std::string disk;  ///< disk name
};

/// Errors: invalid (an index is out of range, a member is pinned twice, or not all members are
/// pinned).
Result<Pins> make_pins(const std::vector<Pin>& pins, std::uint32_t legs, std::uint32_t members);

/// A request to place new legs.
struct LegsWanted {
    std::uint32_t legs = 1;
    model::Shape shape;
    LegLayout layout;
    v1::PlacementRules rules;
    Pins pins;
    /// Whether members of a leg may share a node if there are too few nodes.
    bool share_nodes = true;
    std::uint32_t sector_bytes = model::kSmallSector;
    bool checksums = false;  ///< the members get checksums, and further space for them
};

struct PlacedLegs {
    std::vector<v1::Leg> legs;
    /// One sentence per member: where it is placed and, if applicable, why it shares a rack or
    /// site.
    std::vector<std::string> notes;
};

/// Places the members of each leg on different disks, and on different nodes if there are enough.
/// @p cluster must contain the usable disks and all volumes. Errors: as placement::place().
Result<PlacedLegs> place_legs(const model::Cluster& cluster, const LegsWanted& wanted);

/// Places one member of such a leg. @p cluster must contain all disks and all volumes. Errors: as
/// placement::place_one().
Result<placement::Member> place_one(const model::Cluster& cluster, const LegsWanted& wanted,
                                    const placement::Others& others);

}  // namespace dnvme::plan
