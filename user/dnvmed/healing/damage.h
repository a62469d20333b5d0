// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "repair/extent.h"

/// Applies the results of repairs to the records. Pure.
namespace dnvme::daemon {

/// Lost ranges do not cross a multiple of this, which is the smallest block size of a pool.
inline constexpr std::uint64_t kLostUnit = 64 << 10;
/// Stands for the pool metadata in v1::Damage::Use::thin_id. Real ids have 24 bits.
inline constexpr std::uint32_t kMetadataUse = UINT32_MAX;
/// The limit of v1::Damage::lost.
inline constexpr int kMaxLostRanges = 256;

/// The result of any work on one leg. Offsets are those on the array.
struct DamageReport {
    std::string volume_uuid;  ///< of the base volume
    std::string leg_uuid;
    repair::Outcome outcome{};
    /// Blocks that are no longer lost, unless the outcome lists them.
    std::set<std::uint64_t> examined{};
    /// The uses of the first byte of some units of kLostUnit bytes.
    std::map<std::uint64_t, std::vector<v1::Damage::Use>> uses{};

    [[nodiscard]] bool is_empty() const;
    /// Merges a later report on the same leg.
    void add(const DamageReport& later);
};

/// The offsets of the lost blocks of a leg.
std::set<std::uint64_t> lost_blocks(const v1::Damage& damage, std::uint32_t leg);

/// Updates @p volume. Returns the number of newly damaged blocks by the uuid of their disk. Changes
/// nothing if the volume no longer has the leg.
std::map<std::string, std::uint64_t> apply_damage(const DamageReport& report, v1::Volume& volume,
                                                  std::int64_t now_unix_s);

}  // namespace dnvme::daemon
