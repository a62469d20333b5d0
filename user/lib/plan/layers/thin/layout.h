// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "base/result.h"
#include "model/layout.h"

/// The sizes of the pools and members of a new volume. Pure; all values are 64-bit.
namespace dnvme::plan {

/// Limits of the dm-thin block size and of the number of blocks in a new leg.
inline constexpr std::uint64_t kMinPoolBlock = 65536;
inline constexpr std::uint64_t kMaxPoolBlock = model::kGiB;
inline constexpr std::uint64_t kMaxPoolBlocks = 1ULL << 22;
/// Block limit of a resized leg. The pool metadata takes 4 GiB at this limit.
inline constexpr std::uint64_t kMaxGrownPoolBlocks = 1ULL << 26;
/// Maximum leg size, 4 PiB. It follows from the block limits of one thin pool.
inline constexpr std::uint64_t kMaxLeg = kMaxPoolBlock * kMaxPoolBlocks;

/// Sizes of one leg, all in bytes.
struct LegLayout {
    std::uint64_t size;           ///< thin volume
    std::uint64_t pool_block;     ///< power of two, at least 64 KiB
    std::uint64_t pool_metadata;  ///< multiple of 1 MiB
    std::uint64_t pool_data;      ///< usable blocks; covers pool_demand unless `thin` is set
    bool thin;                    ///< pool_data starts smaller and grows on demand
    std::uint64_t member;  ///< model::data_bytes() of each member, which all lower layers share
    std::uint64_t pool_spare = 0;   ///< whole blocks beyond pool_data that replace leaked blocks
    std::uint64_t pool_demand = 0;  ///< see v1::Leg.pool_demand_bytes
};

struct VolumeLayout {
    std::uint64_t size;  ///< size that hosts see: legs * leg.size, at least the requested size
    LegLayout leg;
};

/// Computes the layout of a volume. @p pool_block is the block size of an existing volume; 0
/// selects a size that gives a leg at most 2^22 blocks. Errors: invalid (size is zero; legs is not
/// 1-64; the chunk size is out of range or not a power of two; a leg exceeds 4 PiB).
Result<VolumeLayout> layout_volume(std::uint64_t size_bytes, std::uint32_t legs,
                                   std::uint64_t chunk_bytes, const model::Shape& shape,
                                   std::uint64_t pool_block = 0);

/// Returns the initial thin layout of @p leg. Its pool has twice the least margin if the members
/// are sparse, and otherwise two pool_share() increments.
LegLayout thin_layout(LegLayout leg, const model::Shape& shape, bool is_sparse = false);
/// Returns the increment by which a thin pool on members that are not sparse grows: 1/16 of the leg
/// and at least 64 MiB, in whole blocks. The pool grows when its free space falls to this amount.
std::uint64_t pool_share(std::uint64_t leg_bytes, std::uint64_t pool_block);

/// Returns the least margin of a thin pool on sparse members: 64 MiB, in whole blocks.
std::uint64_t least_margin(std::uint64_t pool_block);

/// Returns the member size that the leg needs to hold its pool.
std::uint64_t member_bytes(const LegLayout& leg, const model::Shape& shape);

/// Returns the most pool metadata that the mappings of @p blocks blocks can take.
std::uint64_t mapping_bytes(std::uint64_t blocks);

/// Returns the size of a metadata area for @p blocks mappings, beside @p held_bytes of metadata.
std::uint64_t pool_metadata_for(std::uint64_t blocks, std::uint64_t held_bytes = 0);

}  // namespace dnvme::plan
