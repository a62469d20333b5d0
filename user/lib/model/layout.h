// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "model/redundancy.h"

/// Units and limits of sizes. The block layers compute the space that a volume needs.
namespace dnvme::model {

inline constexpr std::uint64_t kSector = 512;
inline constexpr std::uint64_t kKiB = 1ULL << 10;
inline constexpr std::uint64_t kMiB = 1ULL << 20;
inline constexpr std::uint64_t kGiB = 1ULL << 30;
/// Space reserved for the disk label, and the alignment of slices. Data starts at this offset.
inline constexpr std::uint64_t kDiskDataOffset = 1 * kMiB;
inline constexpr std::uint32_t kMaxLegs = 64;
inline constexpr std::uint64_t kMinChunk = 4096;
inline constexpr std::uint64_t kMaxChunk = kGiB;
inline constexpr std::uint64_t kDefaultChunk = 65536;

inline std::uint64_t divide_up(std::uint64_t value, std::uint64_t divisor) {
    return value / divisor + (value % divisor != 0 ? 1 : 0);
}

/// Rounds @p bytes up to a multiple of @p block.
inline std::uint64_t whole_blocks(std::uint64_t bytes, std::uint64_t block) {
    return divide_up(bytes, block) * block;
}

}  // namespace dnvme::model
