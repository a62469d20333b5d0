// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>

#include "healing/damage.h"
#include "repair/kernel_leg.h"

namespace dnvme::daemon {

/// Examines the lost blocks at these @p offsets on the array again, and finds the thin devices that
/// use them. It may read all mappings of the pool, and can block for as long as the leg holds I/O.
DamageReport follow_lost(const repair::OwnedLeg& leg, const std::set<std::uint64_t>& offsets);

}  // namespace dnvme::daemon
