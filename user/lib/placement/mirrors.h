// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "placement/place.h"

namespace dnvme::plan::placement {

/// Orders the members of a raid10 leg (an even number) so that as few mirror pairs (members 2i and
/// 2i+1) as possible share a site, and then a rack.
void pair_up(const Inventory& inventory, std::vector<Member>& members);

}  // namespace dnvme::plan::placement
