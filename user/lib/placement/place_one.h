// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "placement/place.h"

namespace dnvme::plan::placement {

/// The members of a leg that stay while one member is placed again.
struct Others {
    std::vector<std::string> disks{};
    std::string mirror{};            ///< raid10 only: the disk of the mirror partner
    std::set<std::string> absent{};  ///< disks in the inventory that must not be used
};

/// Places one member so that it shares as few failure domains as possible with @p others. It uses
/// the preferences of place(), and avoids the node of the mirror partner if possible. The leg and
/// member counts of @p request are ignored. Errors: invalid (see check(Request)), not_found (a disk
/// in @p others), no_space.
Result<Member> place_one(const Inventory& inventory, const Request& request, const Others& others);

}  // namespace dnvme::plan::placement
