// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "base/result.h"
#include "placement/attempt.h"

/// Builds the error message for a request that cannot be placed.
namespace dnvme::plan::placement {

/// Returns the error for an attempt whose next leg does not fit. The code is precondition if too
/// few nodes match regardless of free space, and no_space otherwise.
tl::unexpected<Error> no_room(const Attempt& attempt);

}  // namespace dnvme::plan::placement
