// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "plan/state/kernel_state.h"

/// Reads and edits the tables of dm-dnvme targets. Pure.
///
/// The option "extents" must be the last option of a table.
namespace dnvme::plan {

/// A contiguous range of the device below a gate, in sectors.
struct Extent {
    std::uint64_t offset = 0;
    std::uint64_t length = 0;

    [[nodiscard]] std::uint64_t end() const { return offset + length; }
    bool operator==(const Extent&) const = default;
};

/// Whether @p device is a dnvme target with at least one leg, on any type of device.
bool has_legs(const DmDevice& device);

/// The reference or number of the device below a single-leg dnvme target. Empty for other targets.
/// The result points into the argument.
std::string_view leg_device(const DmTarget& target);
std::string_view leg_device(const DmDevice& gate);
/// The ranges of leg_device() that @p target maps, in target order. Empty for other targets.
std::vector<Extent> extents_of(const DmTarget& target);

/// Removes the extents that start at or beyond the end of @p target, which the kernel rejects.
void drop_unused_extents(DmTarget& target);

}  // namespace dnvme::plan
