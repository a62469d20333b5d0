// SPDX-License-Identifier: Apache-2.0
#include "model/growth.h"

#include <algorithm>

#include "model/checksums.h"
#include "model/controllers.h"
#include "model/sparse.h"

namespace dnvme::model {
namespace {

/// More resizes than these are never pending at the same time.
constexpr int kEarlierSizes = 16;

/// The sizes of the pool at the end of each pair of extents, the current ones last.
std::vector<v1::PoolSpace> pool_history(const v1::Leg& leg) {
    std::vector<v1::PoolSpace> history(leg.earlier_pools().begin(), leg.earlier_pools().end());
    v1::PoolSpace& now = history.emplace_back();
    now.set_metadata_bytes(leg.pool_metadata_bytes());
    now.set_data_bytes(leg.pool_data_bytes());
    return history;
}

void add_piece(std::vector<Piece>& pieces, Piece piece) {
    if (!pieces.empty() && pieces.back().offset + pieces.back().size == piece.offset)
        pieces.back().size += piece.size;
    else if (piece.size != 0)
        pieces.push_back(piece);
}

/// Drops the progress record when every controller exposes the full size.
void end_growth(v1::Volume& volume) {
    if (not_grown(volume).empty() && size_shown(volume, volume.owner()) >= volume.size_bytes())
        volume.clear_growth();
}

}  // namespace

std::optional<std::uint64_t> locate(const std::vector<Piece>& pieces, std::uint64_t offset) {
    for (const Piece& piece : pieces) {
        if (offset < piece.size)
            return piece.offset + offset;
        offset -= piece.size;
    }
    return std::nullopt;
}

std::optional<std::uint64_t> offset_in(const std::vector<Piece>& pieces, std::uint64_t position) {
    std::uint64_t before = 0;
    for (const Piece& piece : pieces) {
        if (position >= piece.offset && position - piece.offset < piece.size)
            return before + position - piece.offset;
        before += piece.size;
    }
    return std::nullopt;
}

v1::Volume with_size(v1::Volume volume, std::uint64_t size_bytes) {
    volume.set_size_bytes(size_bytes);
    for (v1::Leg& leg : *volume.mutable_legs())
        leg.set_size_bytes(size_bytes / static_cast<std::uint64_t>(volume.legs_size()));
    return volume;
}

void note_resize(v1::Volume& volume, const v1::Leg& grown) {
    if (volume.earlier_sizes_size() == kEarlierSizes)
        volume.mutable_earlier_sizes()->DeleteSubrange(0, 1);
    v1::EarlierSize& earlier = *volume.add_earlier_sizes();
    earlier.set_size_bytes(volume.size_bytes());
    earlier.set_until_member_bytes(data_bytes(grown.members(0)));
    earlier.set_until_growths(grown.sparse().growths());
}

void begin_growth(v1::Volume& volume) {
    if (!is_multi_node(volume) || volume.has_growth())
        return;
    v1::Growth& growth = *volume.mutable_growth();
    growth.set_legs_bytes(volume.size_bytes());
    for (std::uint32_t number = 0; has_controller(volume, number); number++)
        growth.add_frontends_bytes(volume.size_bytes());
}

/// A clone can get a standby during its resize, through another volume on its leg set.
std::uint64_t size_shown(const v1::Volume& volume, std::uint32_t controller) {
    const int index = static_cast<int>(controller);
    if (!volume.has_growth())
        return volume.size_bytes();
    return index < volume.growth().frontends_bytes_size() ? volume.growth().frontends_bytes(index)
                                                          : 0;
}

std::uint64_t size_to_show(const v1::Volume& volume, std::uint32_t controller) {
    if (!volume.has_growth())
        return volume.size_bytes();
    const std::uint64_t legs = volume.growth().legs_bytes();
    if (controller != volume.owner() || volume.standbys().empty())
        return legs;
    std::uint64_t most = 0;
    for (std::uint32_t number = 0; has_controller(volume, number); number++)
        most = std::max(most, size_shown(volume, number));
    return std::min(legs, most);
}

bool was_resized(const v1::Volume& volume) {
    return !volume.earlier_sizes().empty();
}

std::vector<std::uint32_t> not_grown(const v1::Volume& volume) {
    std::vector<std::uint32_t> controllers;
    for (std::uint32_t number = 0; has_controller(volume, number); number++) {
        if (number != volume.owner() && size_shown(volume, number) < volume.size_bytes())
            controllers.push_back(number);
    }
    return controllers;
}

void record_legs_grown(v1::Volume& volume, std::uint64_t size_bytes) {
    if (volume.has_growth())
        volume.mutable_growth()->set_legs_bytes(size_bytes);
}

void record_frontend_grown(v1::Volume& volume, std::uint32_t controller, std::uint64_t size_bytes) {
    if (!volume.has_growth())
        return;
    auto& frontends = *volume.mutable_growth()->mutable_frontends_bytes();
    while (frontends.size() <= static_cast<int>(controller))
        frontends.Add(0);
    frontends.Set(static_cast<int>(controller), size_bytes);
    end_growth(volume);
}

bool is_thin(const v1::Volume& volume) {
    return volume.legs(0).thin();
}

bool has_all_blocks(const v1::Leg& leg) {
    return !leg.thin() || usable_bytes(leg) >= leg.pool_demand_bytes() + leg.pool_spare_bytes();
}

PoolAreas pool_areas(const v1::Leg& leg) {
    PoolAreas areas;
    v1::PoolSpace before;
    for (const v1::PoolSpace& sizes : pool_history(leg)) {
        const std::uint64_t end = before.metadata_bytes() + before.data_bytes();
        const std::uint64_t more = sizes.metadata_bytes() - before.metadata_bytes();
        add_piece(areas.metadata, {end, more});
        add_piece(areas.data, {end + more, sizes.data_bytes() - before.data_bytes()});
        before = sizes;
    }
    return areas;
}

}  // namespace dnvme::model
