// SPDX-License-Identifier: Apache-2.0
#include "format0/legs.h"

#include <algorithm>
#include <bit>
#include <cstdint>

#include "format0/wire.h"
#include "model/layout.h"
#include "model/redundancy.h"
#include "plan/layers/raid/raid.h"
#include "plan/layers/thin/layout.h"

namespace dnvme::format0 {

namespace {

/// The limits of the write-intent bitmap in format 0.
constexpr std::uint64_t kMinRegionBytes = 4 * model::kMiB;
constexpr std::uint64_t kMaxRegionCount = 1ULL << 21U;
/// Above every real size, and low enough that no sum or product of sizes overflows.
constexpr std::uint64_t kMaxSizeBytes = 1ULL << 56U;

bool has_pools(const v0::Volume& volume) {
    return volume.redundancy() != v0::REDUNDANCY_MULTI_ACTIVE;
}

Result<model::Shape> shape_of(const v0::Volume& volume) {
    return model::make_shape(static_cast<v1::Redundancy>(volume.redundancy()), volume.members());
}

/// The size of the pool's data area, with its spare blocks.
std::uint64_t data_area(const v0::LegSizes& sizes, std::uint64_t block) {
    const bool is_thin = sizes.pool_data_bytes() != 0;
    return sizes.pool_spare_bytes() +
           (is_thin ? sizes.pool_data_bytes() : model::whole_blocks(sizes.size_bytes(), block));
}

std::uint64_t capacity(std::uint64_t member_bytes, const model::Shape& shape) {
    return model::has_raid(shape.redundancy)
               ? plan::raid_bytes(std::max(member_bytes, plan::kRaidMetadata), shape)
               : member_bytes;
}

/// The region size in the bitmaps on the members. It follows from the leg's first sizes.
std::uint64_t region_bytes(const v0::LegSizes& first, const model::Shape& shape) {
    const std::uint64_t bytes = std::max(capacity(first.member_bytes(), shape), first.size_bytes());
    return std::max(kMinRegionBytes,
                    std::bit_ceil((bytes + kMaxRegionCount - 1) / kMaxRegionCount));
}

bool is_size(std::uint64_t bytes) {
    return bytes <= kMaxSizeBytes && bytes % model::kSector == 0;
}

Status check_members(const v0::Leg& leg, const model::Shape& shape) {
    if (leg.members_size() != static_cast<int>(shape.members)) {
        return fail(Code::invalid, "a leg has the wrong number of members");
    }
    for (const v0::LogicalDisk& member : leg.members()) {
        if (member.size_bytes() != leg.members(0).size_bytes()) {
            return fail(Code::invalid, "the members of a leg differ in size");
        }
        std::uint64_t left = member.size_bytes();
        for (const v0::Slice& slice : member.further_slices()) {
            if (slice.size_bytes() >= left) {
                return fail(Code::invalid, "the slices of a member exceed its size");
            }
            left -= slice.size_bytes();
        }
    }
    return {};
}

Status check_history(const v0::Leg& leg) {
    v0::LegSizes before;
    for (const v0::LegSizes& sizes : size_history(leg)) {
        if (sizes.size_bytes() == 0 || !is_size(sizes.size_bytes()) ||
            !is_size(sizes.member_bytes()) || !is_size(sizes.pool_metadata_bytes()) ||
            !is_size(sizes.pool_data_bytes()) || !is_size(sizes.pool_spare_bytes())) {
            return fail(Code::invalid, "a leg has an impossible size");
        }
        if (sizes.size_bytes() < before.size_bytes() ||
            sizes.member_bytes() < before.member_bytes()) {
            return fail(Code::invalid, "a leg has shrunk");
        }
        before = sizes;
    }
    return {};
}

Status check_pool(const v0::Leg& leg, const model::Shape& shape) {
    const std::uint64_t block = leg.pool_block_bytes();
    if (!std::has_single_bit(block) || block < plan::kMinPoolBlock || block > plan::kMaxPoolBlock) {
        return fail(Code::invalid, "a pool has an impossible block size");
    }
    std::uint64_t metadata = model::kSector;
    std::uint64_t data = 0;
    for (const v0::LegSizes& sizes : size_history(leg)) {
        if (sizes.pool_metadata_bytes() < metadata || data_area(sizes, block) < data) {
            return fail(Code::invalid, "a pool has shrunk");
        }
        metadata = sizes.pool_metadata_bytes();
        data = data_area(sizes, block);
        if (data % block != 0 || metadata + data > capacity(sizes.member_bytes(), shape)) {
            return fail(Code::invalid, "a pool does not fit on its members");
        }
    }
    return {};
}

/// Format 1 lists only the steps that added metadata. The data extents between them are adjacent.
void convert_pool(const v0::Leg& from, const model::Shape& shape, v1::Leg& to) {
    const std::uint64_t block = from.pool_block_bytes();
    const std::vector<v0::LegSizes> history = size_history(from);
    for (std::size_t step = 0; step + 1 < history.size(); step++) {
        if (history[step].pool_metadata_bytes() != history[step + 1].pool_metadata_bytes()) {
            v1::PoolSpace& earlier = *to.add_earlier_pools();
            earlier.set_metadata_bytes(history[step].pool_metadata_bytes());
            earlier.set_data_bytes(data_area(history[step], block));
        }
    }
    to.set_pool_block_bytes(block);
    to.set_pool_metadata_bytes(from.pool_metadata_bytes());
    to.set_pool_data_bytes(data_area(history.back(), block));
    to.set_pool_spare_bytes(from.pool_spare_bytes());
    to.set_pool_demand_bytes(model::whole_blocks(from.size_bytes(), block));
    to.set_thin(from.pool_data_bytes() != 0);
    to.set_region_bytes(region_bytes(history.front(), shape));
}

}  // namespace

std::vector<v0::LegSizes> size_history(const v0::Leg& leg) {
    std::vector<v0::LegSizes> history(leg.earlier().begin(), leg.earlier().end());
    v0::LegSizes& now = history.emplace_back();
    now.set_size_bytes(leg.size_bytes());
    now.set_member_bytes(leg.members(0).size_bytes());
    now.set_pool_metadata_bytes(leg.pool_metadata_bytes());
    now.set_pool_data_bytes(leg.pool_data_bytes());
    now.set_pool_spare_bytes(leg.pool_spare_bytes());
    return history;
}

Status check_geometry(const v0::Volume& volume) {
    const auto shape = shape_of(volume);
    if (!shape) {
        return pass(shape.error());
    }
    const auto legs = static_cast<std::uint64_t>(volume.legs_size());
    if (legs == 0 || legs > model::kMaxLegs) {
        return fail(Code::invalid, "it has an impossible number of legs");
    }
    if (!std::has_single_bit(volume.chunk_bytes()) || volume.chunk_bytes() < model::kMinChunk) {
        return fail(Code::invalid, "it has an impossible chunk size");
    }
    for (const v0::Leg& leg : volume.legs()) {
        Status checked = check_members(leg, *shape).and_then([&] { return check_history(leg); });
        if (checked && has_pools(volume)) {
            checked = check_pool(leg, *shape);
        }
        if (!checked) {
            return checked;
        }
        if (leg.size_bytes() * legs != volume.size_bytes() ||
            leg.earlier_size() != volume.legs(0).earlier_size()) {
            return fail(Code::invalid, "the sizes of its legs do not match");
        }
    }
    return {};
}

v1::Leg convert_leg(const v0::Volume& volume, const v0::Leg& leg) {
    v1::Leg converted;
    converted.set_uuid(leg.uuid());
    converted.set_epoch(leg.epoch());
    converted.set_formatted(leg.formatted());
    converted.set_sector_bytes(leg.sector_bytes());
    converted.set_rebuild_bytes_per_s(leg.rebuild_bytes_per_s());
    if (leg.has_lease_ms()) {
        converted.set_lease_ms(leg.lease_ms());
    }
    for (const v0::LogicalDisk& member : leg.members()) {
        copy_unchanged(member, *converted.add_members());
    }
    if (has_pools(volume)) {
        convert_pool(leg, shape_of(volume).value(), converted);
    }
    return converted;
}

}  // namespace dnvme::format0
