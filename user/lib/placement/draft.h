// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "placement/inventory.h"
#include "placement/request.h"
#include "placement/shortlist.h"
#include "placement/spread.h"

namespace dnvme::plan::placement {

/// A view of the inventory that includes the members of a request that are placed so far. The
/// inventory and the request must outlive it.
class Draft {
  public:
    using Id = Inventory::Id;
    using Allowed = std::function<bool(Id disk)>;

    Draft(const Inventory& inventory, const Request& request);

    [[nodiscard]] const Inventory& inventory() const { return inventory_; }
    [[nodiscard]] const Request& request() const { return request_; }
    /// Whether the disk's node is usable and the disk matches the request's selector.
    [[nodiscard]] bool matches(Id disk) const;
    /// Whether the disk matches and has room for one more member.
    [[nodiscard]] bool fits(Id disk) const;
    [[nodiscard]] const FreeSpace& space(Id disk) const;
    /// Returns the best disk in a rack for another member of @p leg. @p allowed, if set, filters
    /// the disks.
    [[nodiscard]] std::optional<Candidate> best_in(Id rack, const Spread& leg,
                                                   const Allowed& allowed) const;

    /// Allocates one member and returns its offset. Precondition: fits(disk).
    std::uint64_t take(Id disk);
    void give_back(Id disk, std::uint64_t begin);

    /// Describes the disk requirements for messages: " with 12 GiB free in one piece where
    /// rack!=7".
    [[nodiscard]] std::string wanted() const;

  private:
    [[nodiscard]] bool may_hold(Id disk, const Spread& leg) const;
    [[nodiscard]] Rank rank(Id disk, const Spread& leg) const;

    const Inventory& inventory_;
    const Request& request_;
    const Inventory::Counts& conflicts_;
    enum class Match : std::uint8_t { unknown, no, yes };
    mutable std::vector<Match> matches_;  ///< lazily filled cache, by disk
    std::unordered_map<Id, FreeSpace> changed_;
    Inventory::Counts members_on_;
};

}  // namespace dnvme::plan::placement
