// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "placement/draft.h"

namespace dnvme::plan::placement {

/// The kind of unit that members of a leg should not share while space is reserved for later legs.
enum class Unit { disk, node, rack, site };

/// Predicts whether each remaining leg of a request can put every member in a different unit. For r
/// remaining legs of m members, this holds exactly if the sum over all units of min(members that
/// fit, r) is at least r * m.
class Outlook {
  public:
    Outlook(const Draft& draft, Unit unit);

    [[nodiscard]] bool enough(std::uint32_t legs) const;
    /// Returns how many members of the next leg must go to units with room for at least @p legs
    /// members, so that enough() still holds for the legs after it. Precondition: enough(legs).
    [[nodiscard]] std::uint64_t needed(std::uint32_t legs) const;
    [[nodiscard]] bool roomy(Inventory::Id disk, std::uint32_t legs) const;
    /// Call these before and after Draft::take().
    void before_take(Inventory::Id disk) { room_[unit_of(disk)] -= slices(disk); }
    void after_take(Inventory::Id disk) { room_[unit_of(disk)] += slices(disk); }

  private:
    [[nodiscard]] Inventory::Id unit_of(Inventory::Id disk) const;
    [[nodiscard]] std::size_t units() const;
    [[nodiscard]] std::uint64_t slices(Inventory::Id disk) const;
    [[nodiscard]] std::uint64_t sum(std::uint32_t legs) const;

    const Draft& draft_;
    Unit unit_;
    std::vector<std::uint64_t> room_;  ///< number of members that fit, by unit
};

}  // namespace dnvme::plan::placement
