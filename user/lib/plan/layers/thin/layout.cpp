// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/thin/layout.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "base/size.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {
namespace {

/// Metadata that dm-thin needs beside its mappings: superblock, space maps, room for the copies
/// that a transaction makes.
constexpr std::uint64_t kPoolMetadataBase = 4 * model::kMiB;
/// A mapping takes 16 bytes; nodes of the tree may be half full, and every block is counted.
constexpr std::uint64_t kPoolMetadataPerBlock = 64;
/// The pool of a thin leg grows by this fraction of the leg's size, and by at least kMinShare.
constexpr std::uint64_t kShares = 16;
constexpr std::uint64_t kMinShare = 64 * model::kMiB;

Status check_shape(std::uint64_t size_bytes, std::uint32_t legs, std::uint64_t chunk_bytes) {
    if (size_bytes == 0)
        return fail(Code::invalid, "size 0 is too small: a volume has at least one byte");
    if (legs == 0 || legs > model::kMaxLegs)
        return fail(Code::invalid, fmt::format("{} legs are not possible: expected 1 to {}", legs,
                                               model::kMaxLegs));
    if (!std::has_single_bit(chunk_bytes) || chunk_bytes < model::kMinChunk ||
        chunk_bytes > model::kMaxChunk)
        return fail(
            Code::invalid,
            fmt::format("a chunk of {} bytes is not possible: expected a power of two from "
                        "{} to {}",
                        chunk_bytes, format_size(model::kMinChunk), format_size(model::kMaxChunk)));
    if (model::divide_up(size_bytes, legs) > kMaxLeg)
        return fail(Code::invalid, fmt::format("{} on {} {} is too large: a leg holds at most {}",
                                               format_size(size_bytes), legs,
                                               legs == 1 ? "leg" : "legs", format_size(kMaxLeg)));
    return {};
}

std::uint64_t pool_block_for(std::uint64_t leg_bytes) {
    return std::max(kMinPoolBlock, std::bit_ceil(model::divide_up(leg_bytes, kMaxPoolBlocks)));
}

LegLayout layout_leg(std::uint64_t leg_bytes, const model::Shape& shape, std::uint64_t pool_block) {
    LegLayout leg{};
    leg.size = leg_bytes;
    leg.pool_block = pool_block == 0 ? pool_block_for(leg_bytes) : pool_block;
    const std::uint64_t blocks = model::divide_up(leg_bytes, leg.pool_block);
    leg.pool_metadata = pool_metadata_for(blocks);
    leg.pool_data = leg.pool_demand = blocks * leg.pool_block;
    leg.member = member_bytes(leg, shape);
    return leg;
}

}  // namespace

std::uint64_t member_bytes(const LegLayout& leg, const model::Shape& shape) {
    return member_bytes_for(shape, Scope::leg, leg.pool_metadata + leg.pool_data + leg.pool_spare);
}

std::uint64_t pool_share(std::uint64_t leg_bytes, std::uint64_t pool_block) {
    return model::whole_blocks(std::max(leg_bytes / kShares, kMinShare), pool_block);
}

std::uint64_t least_margin(std::uint64_t pool_block) {
    return model::whole_blocks(kMinShare, pool_block);
}

LegLayout thin_layout(LegLayout leg, const model::Shape& shape, bool is_sparse) {
    leg.thin = true;
    leg.pool_data = std::min(leg.pool_data, 2 * (is_sparse ? least_margin(leg.pool_block)
                                                           : pool_share(leg.size, leg.pool_block)));
    if (is_sparse)
        leg.pool_metadata = pool_metadata_for(leg.pool_data / leg.pool_block);
    leg.member = member_bytes(leg, shape);
    return leg;
}

std::uint64_t mapping_bytes(std::uint64_t blocks) {
    return blocks * kPoolMetadataPerBlock;
}

std::uint64_t pool_metadata_for(std::uint64_t blocks, std::uint64_t held_bytes) {
    return model::whole_blocks(kPoolMetadataBase + mapping_bytes(blocks) + held_bytes, model::kMiB);
}

Result<VolumeLayout> layout_volume(std::uint64_t size_bytes, std::uint32_t legs,
                                   std::uint64_t chunk_bytes, const model::Shape& shape,
                                   std::uint64_t pool_block) {
    if (Status shape = check_shape(size_bytes, legs, chunk_bytes); !shape)
        return pass(shape.error());
    // Both are powers of two, so the larger is a multiple of the other.
    const std::uint64_t unit = std::max(chunk_bytes, model::kMiB);
    const LegLayout leg = layout_leg(model::whole_blocks(model::divide_up(size_bytes, legs), unit),
                                     shape, pool_block);
    return VolumeLayout{.size = legs * leg.size, .leg = leg};
}

}  // namespace dnvme::plan
