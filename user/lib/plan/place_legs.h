// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/layout.h"
#include "model/sectors.h"
#include "plan/placement/place_one.h"

/// From the records of a cluster to plan/placement, and back. Pure but for the uuids that it makes.
namespace dnvme::plan {

/// Disks of the members of each leg, by name; empty: none were chosen by hand.
using Pins = std::vector<std::vector<std::string>>;

/// Where somebody wants a member to be. Numbers count from 0.
struct Pin {
    std::uint32_t leg = 0;
    std::uint32_t member = 0;
    std::string disk;  ///< its name
};

/// Errors: invalid (a leg or member that there is not, a member twice, or not all of them).
Result<Pins> make_pins(const std::vector<Pin>& pins, std::uint32_t legs, std::uint32_t members);

/// New legs that need a place.
struct LegsWanted {
    std::uint32_t legs = 1;
    model::Shape shape;
    model::LegLayout layout;
    v1::PlacementRules rules;
    Pins pins;
    /// Whether members of a leg may be on one node, where there are too few.
    bool share_nodes = true;
    std::uint32_t sector_bytes = model::kSmallSector;
};

struct PlacedLegs {
    std::vector<v1::Leg> legs;
    /// Where each member goes, and why it shares a rack or a site with another; one sentence each.
    std::vector<std::string> notes;
};

/// Members of a leg are on different disks, and on different nodes where there are enough.
/// @p cluster: disks that may be used, and all volumes. Errors: as placement::place().
Result<PlacedLegs> place_legs(const model::Cluster& cluster, const LegsWanted& wanted);

/// A place for one member of such a leg. @p cluster: all disks, and all volumes. Errors: as
/// placement::place_one().
Result<placement::Member> place_one(const model::Cluster& cluster, const LegsWanted& wanted,
                                    const placement::Others& others);

}  // namespace dnvme::plan
