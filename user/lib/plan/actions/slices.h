// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// Returns a device of another member in @p actual whose disk sectors overlap those of the device
/// that
/// @p action creates or reloads, or null. Pure.
///
/// The store can reallocate the space of a logical disk as soon as its record is gone. But writes
/// to the old logical disk can still reach the disk for as long as its gate exists.
const DmDevice* slice_in_the_way(const Action& action, const KernelState& actual);

}  // namespace dnvme::plan
