// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "model/cluster.h"

/// Counts the damaged blocks of a disk, and decides when the disk is failing. Pure.
namespace dnvme::model {

/// Damage stops being recent after this time without further damage.
inline constexpr std::int64_t kRecentDamageSeconds = std::int64_t{7} * 24 * 3600;
/// A disk is failing if its recent damage reaches either limit.
inline constexpr std::uint64_t kFailingBlocks = 16384;
inline constexpr std::uint32_t kFailingMinutes = 10;

/// Adds @p blocks of 4 KiB that have just been found damaged.
void count_damage(v1::Disk& disk, std::uint64_t blocks, std::int64_t now_unix_s);
/// Makes the record that of a disk that never had damage.
void clear_damage(v1::Disk& disk);

/// The names of the failing disks.
std::set<std::string> failing_disks(const Cluster& cluster);

}  // namespace dnvme::model
