// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "placement/draft.h"
#include "placement/outlook.h"
#include "placement/place.h"
#include "placement/shortlist.h"
#include "placement/spread.h"

namespace dnvme::plan::placement {

/// One greedy pass that places the legs of a request in order, spreading each as widely as the
/// remaining space allows. The inventory and the request must outlive it.
class Attempt {
  public:
    /// With @p keep, each leg leaves enough space for every later leg to put each member in a
    /// different unit of this kind, even if that spreads the leg itself less.
    Attempt(const Inventory& inventory, const Request& request, std::optional<Unit> keep = {});
    Attempt(const Attempt&) = delete;
    Attempt& operator=(const Attempt&) = delete;

    /// Returns false if the next leg after legs() does not fit or, with `keep`, if the space cannot
    /// be reserved.
    bool run();

    [[nodiscard]] const Draft& draft() const { return draft_; }
    [[nodiscard]] const std::vector<Leg>& legs() const { return legs_; }
    /// The sum over all legs.
    [[nodiscard]] const Spread::Pairs& pairs() const { return pairs_; }
    /// Whether some leg is spread less well than the first.
    [[nodiscard]] bool uneven() const { return uneven_; }

  private:
    bool place_leg();
    void undo(const Leg& leg);
    bool place_member(Leg& leg);
    /// Whether all remaining members must go to units that also have room for the later legs.
    [[nodiscard]] bool must_be_roomy(const Leg& leg) const;
    void restrict_to_roomy(bool restricted);
    [[nodiscard]] std::string wanted() const;
    void take(const Candidate& chosen, Leg& leg);
    void finish(Leg leg);
    void forget_leg();

    Draft draft_;
    Spread spread_;
    Shortlist shortlist_;
    std::optional<Outlook> outlook_;
    std::uint32_t legs_left_;
    std::uint64_t roomy_needed_ = 0;
    bool restricted_ = false;
    std::vector<Leg> legs_;
    Spread::Pairs pairs_;
    Spread::Pairs first_;
    bool uneven_ = false;
};

}  // namespace dnvme::plan::placement
