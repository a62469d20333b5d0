// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "plan/state/kernel_state.h"

/// Reads the tables of gates and of the devices below them. Pure.
namespace dnvme::plan {

/// A contiguous range of a disk, in sectors.
struct Extent {
    std::string_view disk;  ///< the reference; points into the table
    std::uint64_t offset = 0;
    std::uint64_t length = 0;

    [[nodiscard]] std::uint64_t end() const { return offset + length; }
    bool operator==(const Extent&) const = default;
};

/// Whether @p device is a dnvme target with at least one leg, on any type of device.
bool has_legs(const DmDevice& device);

/// The epoch in the table of a dnvme target. The result points into the argument.
std::string_view epoch_word(const DmDevice& device);

/// The reference or number of the device below a single-leg dnvme target. Empty for other targets.
/// The result points into the argument.
std::string_view leg_device(const DmTarget& target);
std::string_view leg_device(const DmDevice& gate);
/// The ranges of disks that a gate or a linear device maps directly, in order.
std::vector<Extent> disk_extents(const DmDevice& device);
/// The part of the device below that a linear target, a member or a gate maps. That device need not
/// be a disk.
Extent base_extent(const DmTarget& target);

}  // namespace dnvme::plan
