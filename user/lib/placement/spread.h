// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "placement/place.h"

namespace dnvme::plan::placement {

/// The distribution of one leg's members over failure domains. The inventory must outlive it.
class Spread {
  public:
    using Id = Inventory::Id;

    explicit Spread(const Inventory& inventory)
        : inventory_(&inventory),
          in_site_(inventory.sites().size()),
          in_rack_(inventory.racks().size()) {}

    /// Adds a member on @p node. @p disk is the member's disk.
    void add(Id node, std::optional<Id> disk = {});
    void clear();

    [[nodiscard]] std::uint32_t in_site(Id site) const { return in_site_[site]; }
    [[nodiscard]] std::uint32_t in_rack(Id rack) const { return in_rack_[rack]; }
    [[nodiscard]] std::uint32_t on_node(Id node) const;
    [[nodiscard]] bool uses(Id disk) const;
    /// The nodes in the order in which they were added.
    [[nodiscard]] const std::vector<Id>& nodes() const { return nodes_; }
    /// The number of member pairs that share each domain, most important domain first.
    struct Pairs {
        std::uint64_t node = 0;
        std::uint64_t site = 0;
        std::uint64_t rack = 0;

        auto operator<=>(const Pairs&) const = default;
    };
    [[nodiscard]] const Pairs& pairs() const { return pairs_; }

    /// Returns the domain that another member on @p node would share. Unlabelled domains are not
    /// reported. @p wanted describes the requirement for the message, such as " with 12 GiB free in
    /// one piece".
    [[nodiscard]] std::optional<Sharing> sharing(Id node, const std::string& wanted) const;

  private:
    [[nodiscard]] std::optional<Id> first_in(Domain domain, Id node) const;

    const Inventory* inventory_;
    std::vector<std::uint32_t> in_site_;
    std::vector<std::uint32_t> in_rack_;
    std::vector<Id> nodes_;
    std::vector<Id> disks_;
    Pairs pairs_;
};

}  // namespace dnvme::plan::placement
