// SPDX-License-Identifier: Apache-2.0
#include "model/growth.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "model/controllers.h"

namespace dnvme::model {
namespace {

/// Every resize makes tables longer.
constexpr int kMaxResizes = 100;
/// Of these a thin volume needs so many at most to get all of its size: see pool_share().
constexpr int kFills = 16;
/// The first allocation of spare blocks. It exceeds the number of writes in a typical queue.
constexpr std::uint64_t kSpareBlocks = 256;

std::uint64_t first_slice_bytes(const v1::LogicalDisk& member) {
    std::uint64_t bytes = member.size_bytes();
    for (const v1::Slice& slice : member.further_slices())
        bytes -= slice.size_bytes();
    return bytes;
}

/// Gives up what is behind @p bytes.
void cut(v1::LogicalDisk& member, std::uint64_t bytes) {
    std::uint64_t left = bytes - std::min(bytes, first_slice_bytes(member));
    google::protobuf::RepeatedPtrField<v1::Slice> kept;
    for (const v1::Slice& slice : member.further_slices()) {
        const std::uint64_t size = std::min(left, slice.size_bytes());
        if (size == 0)
            break;
        v1::Slice& part = *kept.Add() = slice;
        part.set_size_bytes(size);
        left -= size;
    }
    *member.mutable_further_slices() = std::move(kept);
    member.set_size_bytes(bytes);
}

void set_sizes(v1::Leg& leg, const v1::LegSizes& sizes) {
    leg.set_size_bytes(sizes.size_bytes());
    leg.set_pool_metadata_bytes(sizes.pool_metadata_bytes());
    leg.set_pool_data_bytes(sizes.pool_data_bytes());
    leg.set_pool_spare_bytes(sizes.pool_spare_bytes());
    for (v1::LogicalDisk& member : *leg.mutable_members())
        cut(member, sizes.member_bytes());
}

/// Of a leg or of what it had.
template <class Sizes>
std::uint64_t data_of(const Sizes& sizes, std::uint64_t pool_block) {
    return sizes.pool_spare_bytes() + (sizes.pool_data_bytes() == 0
                                           ? whole_blocks(sizes.size_bytes(), pool_block)
                                           : sizes.pool_data_bytes());
}

void add_piece(std::vector<Piece>& pieces, Piece piece) {
    if (!pieces.empty() && pieces.back().offset + pieces.back().size == piece.offset)
        pieces.back().size += piece.size;
    else if (piece.size != 0)
        pieces.push_back(piece);
}

tl::unexpected<Error> too_large(const std::string& why) {
    return fail(Code::invalid, why + ": create a new volume of that size");
}

Status check_larger(const v1::Volume& volume, const VolumeLayout& layout) {
    if (layout.size > volume.size_bytes())
        return {};
    if (layout.size == volume.size_bytes())
        return fail(Code::invalid, fmt::format("its size is already {}", format_size(layout.size)));
    return fail(
        Code::invalid,
        fmt::format("it has {} and cannot shrink to {}: data beyond the new end would be lost",
                    format_size(volume.size_bytes()), format_size(layout.size)));
}

Status check_resizes(const v1::Volume& volume) {
    if (std::all_of(volume.legs().begin(), volume.legs().end(),
                    [](const v1::Leg& leg) { return leg.earlier_size() < kMaxResizes; }))
        return {};
    return too_large(fmt::format("it was resized {} times, which is the maximum", kMaxResizes));
}

Status check_can_fill(const v1::Volume& volume) {
    const auto can = [](const v1::Leg& leg) { return leg.earlier_size() + kFills < kMaxResizes; };
    if (!is_thin(volume) || std::all_of(volume.legs().begin(), volume.legs().end(), can))
        return {};
    return too_large(
        fmt::format("it was resized too often to allocate its full size: that takes up to {} "
                    "steps, and the total limit is {}",
                    kFills, kMaxResizes));
}

Status check_regions(const v1::Volume& volume, const LegLayout& leg) {
    const std::uint64_t regions = kMaxRegions * raid_region(volume.legs(0), volume.redundancy());
    if (has_raid(volume.redundancy()) && raid_bytes(leg.member, *shape_of(volume)) > regions)
        return too_large(fmt::format(
            "the write-intent bitmap of its legs covers at most {} per leg", format_size(regions)));
    return {};
}

/// The first size of a leg decides about both limits.
Status check_limits(const v1::Volume& volume, const LegLayout& leg) {
    if (Status possible = check_resizes(volume); !possible)
        return possible;
    if (Status possible = check_can_fill(volume); !possible)
        return possible;
    const std::uint64_t most = kMaxGrownPoolBlocks * leg.pool_block;
    if (leg.pool_data > most)
        return too_large(fmt::format("its legs have pool blocks of {} and hold {} each at most",
                                     format_size(leg.pool_block), format_size(most)));
    return check_regions(volume, leg);
}

/// With the same size for hosts, and so much for each pool.
Result<VolumeLayout> layout_with(const v1::Volume& volume, std::uint64_t pool_data,
                                 std::uint64_t pool_spare) {
    if (Status possible = check_resizes(volume); !possible)
        return pass(possible.error());
    const v1::Leg& old = volume.legs(0);
    LegLayout leg{.size = old.size_bytes(),
                  .pool_block = old.pool_block_bytes(),
                  .pool_metadata = old.pool_metadata_bytes(),
                  .pool_data = pool_data,
                  .thin = is_thin(volume),
                  .member = 0,
                  .pool_spare = pool_spare};
    leg.member = std::max(member_bytes(leg, *shape_of(volume)), old.members(0).size_bytes());
    if (Status possible = check_regions(volume, leg); !possible)
        return pass(possible.error());
    return VolumeLayout{.size = volume.size_bytes(), .leg = leg};
}

/// Drops the progress record when every controller exposes the full size.
void end_growth(v1::Volume& volume) {
    if (not_grown(volume).empty() && resizes_shown(volume, volume.owner()) >= resizes_of(volume))
        volume.clear_growth();
}

}  // namespace

std::vector<Piece> slices_of(const v1::LogicalDisk& member) {
    std::vector<Piece> slices{{member.offset_bytes(), first_slice_bytes(member)}};
    for (const v1::Slice& slice : member.further_slices())
        slices.push_back({slice.offset_bytes(), slice.size_bytes()});
    return slices;
}

std::optional<std::uint64_t> locate(const std::vector<Piece>& pieces, std::uint64_t offset) {
    for (const Piece& piece : pieces) {
        if (offset < piece.size)
            return piece.offset + offset;
        offset -= piece.size;
    }
    return std::nullopt;
}

void add_slice(v1::LogicalDisk& member, std::uint64_t offset, std::uint64_t bytes) {
    const Piece last = slices_of(member).back();
    member.set_size_bytes(member.size_bytes() + bytes);
    const bool behind = last.offset + last.size == offset;
    if (behind && member.further_slices().empty())
        return;
    v1::Slice& slice =
        behind ? *member.mutable_further_slices()->rbegin() : *member.add_further_slices();
    slice.set_offset_bytes(behind ? last.offset : offset);
    slice.set_size_bytes((behind ? last.size : 0) + bytes);
}

std::vector<v1::LegSizes> sizes_of(const v1::Leg& leg) {
    std::vector<v1::LegSizes> sizes(leg.earlier().begin(), leg.earlier().end());
    v1::LegSizes now;
    now.set_size_bytes(leg.size_bytes());
    now.set_pool_metadata_bytes(leg.pool_metadata_bytes());
    now.set_pool_data_bytes(leg.pool_data_bytes());
    now.set_pool_spare_bytes(leg.pool_spare_bytes());
    now.set_member_bytes(leg.members(0).size_bytes());
    sizes.push_back(std::move(now));
    return sizes;
}

int resizes_of(const v1::Volume& volume) {
    return volume.legs(0).earlier_size();
}

v1::Volume as_of(v1::Volume volume, int resizes) {
    if (resizes == resizes_of(volume))
        return volume;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        set_sizes(leg, leg.earlier(resizes));
        leg.mutable_earlier()->DeleteSubrange(resizes, leg.earlier_size() - resizes);
    }
    volume.set_size_bytes(volume.legs(0).size_bytes() *
                          static_cast<std::uint64_t>(volume.legs_size()));
    return volume;
}

void begin_growth(v1::Volume& volume) {
    if (!is_multi_node(volume) || volume.has_growth())
        return;
    const auto resizes = static_cast<std::uint32_t>(resizes_of(volume));
    v1::Growth& growth = *volume.mutable_growth();
    growth.set_legs(resizes);
    for (std::uint32_t number = 0; has_controller(volume, number); number++)
        growth.add_frontends(resizes);
}

int resizes_shown(const v1::Volume& volume, std::uint32_t controller) {
    const int index = static_cast<int>(controller);
    if (!volume.has_growth())
        return resizes_of(volume);
    return index < volume.growth().frontends_size()
               ? static_cast<int>(volume.growth().frontends(index))
               : 0;
}

int resizes_to_show(const v1::Volume& volume, std::uint32_t controller) {
    if (!volume.has_growth())
        return resizes_of(volume);
    const int legs = static_cast<int>(volume.growth().legs());
    if (controller != volume.owner() || volume.standbys().empty())
        return legs;
    int most = 0;
    for (std::uint32_t number = 0; has_controller(volume, number); number++)
        most = std::max(most, resizes_shown(volume, number));
    return std::min(legs, most);
}

bool was_resized(const v1::Volume& volume) {
    const v1::Leg& leg = volume.legs(0);
    return !leg.earlier().empty() && leg.earlier(0).size_bytes() != leg.size_bytes();
}

std::vector<std::uint32_t> not_grown(const v1::Volume& volume) {
    std::vector<std::uint32_t> controllers;
    for (std::uint32_t number = 0; has_controller(volume, number); number++) {
        if (number != volume.owner() && resizes_shown(volume, number) < resizes_of(volume))
            controllers.push_back(number);
    }
    return controllers;
}

void record_legs_grown(v1::Volume& volume, int resizes) {
    if (volume.has_growth())
        volume.mutable_growth()->set_legs(static_cast<std::uint32_t>(resizes));
}

void record_frontend_grown(v1::Volume& volume, std::uint32_t controller, int resizes) {
    if (!volume.has_growth())
        return;
    auto& frontends = *volume.mutable_growth()->mutable_frontends();
    while (frontends.size() <= static_cast<int>(controller))
        frontends.Add(0);
    frontends.Set(static_cast<int>(controller), static_cast<std::uint32_t>(resizes));
    end_growth(volume);
}

bool is_thin(const v1::Volume& volume) {
    return volume.legs(0).pool_data_bytes() != 0;
}

std::uint64_t pool_data_bytes(const v1::Leg& leg) {
    return data_of(leg, leg.pool_block_bytes());
}

bool has_all_blocks(const v1::Leg& leg) {
    return leg.pool_data_bytes() == 0 || leg.pool_data_bytes() >= leg.size_bytes();
}

PoolAreas pool_areas(const v1::Leg& leg) {
    PoolAreas areas;
    std::uint64_t metadata = 0;
    std::uint64_t data = 0;
    for (const v1::LegSizes& sizes : sizes_of(leg)) {
        const std::uint64_t end = metadata + data;
        const std::uint64_t more = sizes.pool_metadata_bytes() - metadata;
        const std::uint64_t blocks = data_of(sizes, leg.pool_block_bytes());
        add_piece(areas.metadata, {end, more});
        add_piece(areas.data, {end + more, blocks - data});
        metadata = sizes.pool_metadata_bytes();
        data = blocks;
    }
    return areas;
}

Result<VolumeLayout> layout_grown(const v1::Volume& volume, std::uint64_t size_bytes) {
    // Thin legs that have owners of their own fill one by one.
    const v1::Leg& old = *std::max_element(
        volume.legs().begin(), volume.legs().end(),
        [](const auto& a, const auto& b) { return a.pool_data_bytes() < b.pool_data_bytes(); });
    auto layout = layout_volume(size_bytes, static_cast<std::uint32_t>(volume.legs_size()),
                                volume.chunk_bytes(), *shape_of(volume), old.pool_block_bytes());
    if (!layout)
        return layout;
    if (Status larger = check_larger(volume, *layout); !larger)
        return pass(larger.error());
    LegLayout& leg = layout->leg;
    for (const v1::Leg& one : volume.legs())
        leg.pool_spare = std::max(leg.pool_spare, one.pool_spare_bytes());
    leg.member = member_bytes(leg, *shape_of(volume));
    if (Status possible = check_limits(volume, leg); !possible)
        return pass(possible.error());
    // Another version of dnvmed may have reserved more metadata space.
    leg.pool_metadata = std::max(leg.pool_metadata, old.pool_metadata_bytes());
    if (is_thin(volume)) {
        leg.thin = true;
        leg.pool_data = old.pool_data_bytes();
    }
    leg.member = std::max(member_bytes(leg, *shape_of(volume)), old.members(0).size_bytes());
    return layout;
}

Result<VolumeLayout> layout_filled(const v1::Volume& volume) {
    const v1::Leg& old = volume.legs(0);
    const std::uint64_t block = old.pool_block_bytes();
    if (has_all_blocks(old))
        return fail(Code::invalid, "its full size is already allocated");
    const std::uint64_t more = old.pool_data_bytes() + pool_share(old.size_bytes(), block);
    return layout_with(volume, std::min(more, whole_blocks(old.size_bytes(), block)),
                       old.pool_spare_bytes());
}

Result<VolumeLayout> layout_with_spare(const v1::Volume& volume) {
    const v1::Leg& old = volume.legs(0);
    return layout_with(volume, pool_data_bytes(old) - old.pool_spare_bytes(),
                       std::max(2 * old.pool_spare_bytes(), kSpareBlocks * old.pool_block_bytes()));
}

}  // namespace dnvme::model
