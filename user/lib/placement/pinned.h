// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "placement/place.h"

/// Verifies a manual placement. It chooses no disks itself.
namespace dnvme::plan::placement {

/// Errors: not_found, invalid (a rule is violated), no_space. Each names the leg, member and disk.
/// Precondition: check(request) passes and there is one pin per member.
Result<std::vector<Leg>> verify_disks(const Inventory& inventory, const Request& request);

}  // namespace dnvme::plan::placement
