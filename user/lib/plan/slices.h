// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plan/action.h"
#include "plan/kernel_state.h"

namespace dnvme::plan {

/// The store has the space of a logical disk as free as soon as it forgets that one, and may give
/// it to another. But what was sent to the old one can land for as long as its device is there.
/// Returns such a device of @p actual on whose sectors @p action would put another; null if there
/// is none. Pure.
const DmDevice* slice_in_the_way(const Action& action, const KernelState& actual);

}  // namespace dnvme::plan
