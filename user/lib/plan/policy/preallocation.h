// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "plan/state/steps.h"

/// Drives the preallocation of legs (v1::Leg::preallocate). The frontend maps the blocks, and the
/// thin devices report the progress. Nothing is stored, so any owner can continue. Pure.
namespace dnvme::plan {

/// The dm uuids of the thin devices below @p frontend, in leg order. Empty unless its table has the
/// option preallocate.
std::vector<std::string> preallocated_thins(const DmDevice& frontend);

/// The steps that the legs of @p frontend need now. A leg whose progress is unknown gets none.
std::vector<Preallocate> preallocation_steps(const KernelState& actual, const DmDevice& frontend);

/// Whether any frontend has preallocation_steps().
bool needs_preallocation_steps(const KernelState& actual);

/// The bytes of @p volume that are not preallocated yet. Returns nullopt if it is not preallocated,
/// or if the amount cannot be read from @p actual.
std::optional<std::uint64_t> preallocation_left(const KernelState& actual,
                                                const v1::Volume& volume);

}  // namespace dnvme::plan
