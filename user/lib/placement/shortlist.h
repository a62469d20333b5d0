// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "placement/inventory.h"
#include "placement/spread.h"

namespace dnvme::plan::placement {

/// The sort key of candidates within a rack. Lower is better.
struct Rank {
    std::uint32_t sharers = 0;    ///< members of the same leg on the node
    std::uint32_t conflicts = 0;  ///< members on the node with the same anti-affinity key
    std::uint64_t step = 0;       ///< disk usage in coarse steps
    std::uint32_t mates = 0;      ///< members of the same volume on the node
    std::uint64_t use = 0;        ///< exact disk usage
    std::string_view name;

    auto operator<=>(const Rank&) const = default;
};

struct Candidate {
    Rank rank;
    Inventory::Id node = 0;
    Inventory::Id disk = 0;
};

/// Caches the best candidate of each rack, and recomputes it only after a change in that rack.
class Shortlist {
  public:
    using Find = std::function<std::optional<Candidate>(Inventory::Id rack)>;

    Shortlist(const Inventory& inventory, Find find)
        : inventory_(inventory), find_(std::move(find)), best_(inventory.racks().size()) {}

    /// Returns the candidate that shares the least: nodes first, then sites, then racks. Rank
    /// breaks ties.
    std::optional<Candidate> choose(const Spread& spread);
    /// Invalidate the cached candidate of one rack, or of all racks.
    void forget(Inventory::Id rack) { best_[rack].reset(); }
    void forget_all() { best_.assign(best_.size(), std::nullopt); }

  private:
    const Inventory& inventory_;
    Find find_;
    /// By rack. Outer nullopt: not computed yet. Inner nullopt: the rack has no candidate.
    std::vector<std::optional<std::optional<Candidate>>> best_;
};

}  // namespace dnvme::plan::placement
