// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "repair/extent_state.h"

/// The decisions about damaged blocks. A rule that queues no write and closes no block is asked
/// again in the next round.
namespace dnvme::repair {

/// For a block of a mirror, or of a leg without redundancy.
void decide_copy(ExtentState& state, Place place);
/// For a block of the superblock or the bitmap of md.
void decide_raid_metadata(ExtentState& state, Place place);
/// For all damaged blocks in one row of a leg with parity.
void decide_row(ExtentState& state, std::size_t block);

}  // namespace dnvme::repair
