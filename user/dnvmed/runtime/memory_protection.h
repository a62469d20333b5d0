// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "base/result.h"

namespace dnvme::daemon {

/// Memory reclaim may wait for writes that a gate holds until this daemon releases them. So the
/// daemon locks its memory, keeps its own allocations from waiting for I/O, and exempts itself from
/// the OOM killer. Call this before the first thread starts: threads inherit the settings.
/// Returns an error for each setting that the kernel refused; the others are in effect.
std::vector<Error> protect_from_memory_pressure();

}  // namespace dnvme::daemon
