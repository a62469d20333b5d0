// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/thin/pool_layout.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "base/size.h"
#include "model/checksums.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/slices.h"
#include "model/snapshots.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {
namespace {

/// The first allocation of spare blocks. It exceeds the number of writes in a typical queue.
constexpr std::uint64_t kSpareBlocks = 256;
/// dm-thin ignores the part of a metadata device beyond 255 * 16320 blocks of 4 KiB.
constexpr std::uint64_t kMaxPoolMetadata = 16256 * model::kMiB;

/// The pools of a multi-active volume fill one by one, so this takes the largest of each size.
LegLayout present_layout(const v1::Volume& volume) {
    LegLayout layout{.size = volume.legs(0).size_bytes(),
                     .pool_block = volume.legs(0).pool_block_bytes(),
                     .pool_metadata = 0,
                     .pool_data = 0,
                     .thin = model::is_thin(volume),
                     .member = 0};
    for (const v1::Leg& leg : volume.legs()) {
        layout.pool_metadata = std::max(layout.pool_metadata, leg.pool_metadata_bytes());
        layout.pool_data =
            std::max(layout.pool_data, leg.pool_data_bytes() - leg.pool_spare_bytes());
        layout.pool_spare = std::max(layout.pool_spare, leg.pool_spare_bytes());
        layout.pool_demand = std::max(layout.pool_demand, leg.pool_demand_bytes());
        layout.member = std::max(layout.member, model::data_bytes(leg.members(0)));
    }
    return layout;
}

/// Computes the member size. Two of the limits depend on the initial size of the leg.
Result<LegLayout> with_members(const v1::Volume& volume, LegLayout leg) {
    const model::Shape shape = *model::shape_of(volume);
    leg.member = std::max(leg.member, member_bytes(leg, shape));
    const std::uint64_t most = kMaxGrownPoolBlocks * leg.pool_block;
    if (std::max(leg.pool_data, leg.size) > most)
        return fail(
            Code::invalid,
            fmt::format(
                "its legs have pool blocks of {} and hold {} each at most: create a new volume",
                format_size(leg.pool_block), format_size(most)));
    if (leg.pool_metadata > kMaxPoolMetadata)
        return fail(Code::invalid,
                    "its pools would need more metadata than dm-thin supports: delete snapshots "
                    "or clones");
    return check_regions(volume, leg).map([&] { return leg; });
}

/// The sum of the writable thin devices in one pool of @p volume, in whole blocks.
std::uint64_t writable_bytes(const model::Cluster& cluster, const v1::Volume& volume,
                             const std::string& leg_set) {
    const auto bytes_of = [&](const v1::Volume& one) {
        return model::is_read_only(one) || model::is_retained(cluster, one) || one.legs().empty()
                   ? 0
                   : model::whole_blocks(one.legs(0).size_bytes(),
                                         volume.legs(0).pool_block_bytes());
    };
    std::uint64_t bytes = bytes_of(volume);
    for (const v1::Volume* other : model::volumes_on(cluster, leg_set)) {
        if (model::record_uuid(*other) != model::record_uuid(volume))
            bytes += bytes_of(*other);
    }
    return bytes;
}

/// The leg set of the first leg. The others have the same volumes and snapshots.
std::string first_leg_set(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto recorded = cluster.volumes.find(volume.name());
    const auto parts = recorded == cluster.volumes.end()
                           ? std::vector<const v1::Volume*>()
                           : model::pooled_parts(cluster, recorded->second);
    return model::leg_set_of(parts.empty() ? volume : *parts.front());
}

/// A lower bound for the size with which the members of the volume were created.
std::uint64_t least_member_bytes(const v1::Volume& volume) {
    const v1::Leg& leg = volume.legs(0);
    if (model::is_multi_active(volume))
        return (model::was_resized(volume) ? volume.earlier_sizes(0).size_bytes()
                                           : volume.size_bytes()) /
               static_cast<std::uint64_t>(volume.legs_size());
    LegLayout least{};
    least.pool_metadata = leg.earlier_pools().empty() ? leg.pool_metadata_bytes()
                                                      : leg.earlier_pools(0).metadata_bytes();
    least.pool_data = leg.pool_block_bytes();
    return member_bytes(least, *model::shape_of(volume));
}

Status check_larger(const v1::Volume& volume, std::uint64_t size_bytes) {
    if (size_bytes > volume.size_bytes())
        return {};
    if (size_bytes == volume.size_bytes())
        return fail(Code::invalid, fmt::format("its size is already {}", format_size(size_bytes)));
    return fail(
        Code::invalid,
        fmt::format("it has {} and cannot shrink to {}: data beyond the new end would be lost",
                    format_size(volume.size_bytes()), format_size(size_bytes)));
}

}  // namespace

Result<LegLayout> layout_needed(const model::Cluster& cluster, const v1::Volume& volume,
                                bool is_generous) {
    LegLayout layout = present_layout(volume);
    const std::string leg_set = first_leg_set(cluster, volume);
    const std::uint64_t writable = writable_bytes(cluster, volume, leg_set);
    std::uint64_t held_data = 0;
    std::uint64_t held_metadata = 0;
    if (model::has_snapshots(cluster, leg_set)) {
        for (const v1::Leg& leg : volume.legs()) {
            held_data = std::max(held_data, leg.snapshot_space().data_bytes());
            held_metadata = std::max(held_metadata, leg.snapshot_space().metadata_bytes());
        }
    }
    layout.pool_demand = writable + model::whole_blocks(held_data, layout.pool_block);
    if (!layout.thin && layout.pool_demand > layout.pool_data)
        layout.pool_data = layout.pool_demand + (is_generous ? pool_increment(volume.legs(0)) : 0);
    // Each growth of the metadata lengthens the tables, so it adds at least a quarter.
    const std::uint64_t metadata = pool_metadata_for(writable / layout.pool_block, held_metadata);
    if (metadata > layout.pool_metadata)
        layout.pool_metadata = std::max(
            metadata, std::min(model::whole_blocks(layout.pool_metadata / 4 * 5, model::kMiB),
                               kMaxPoolMetadata));
    return with_members(volume, layout);
}

Result<VolumeLayout> layout_grown(const model::Cluster& cluster, const v1::Volume& volume,
                                  std::uint64_t size_bytes) {
    const auto rounded = layout_volume(size_bytes, static_cast<std::uint32_t>(volume.legs_size()),
                                       volume.chunk_bytes(), *model::shape_of(volume),
                                       volume.legs(0).pool_block_bytes());
    if (!rounded)
        return rounded;
    return check_larger(volume, rounded->size)
        .and_then([&] { return layout_needed(cluster, model::with_size(volume, rounded->size)); })
        .map([&](const LegLayout& leg) { return VolumeLayout{.size = rounded->size, .leg = leg}; });
}

/// The increment is part of the pool's table. It follows the demand in steps, so that a snapshot
/// rarely causes a reload.
std::uint64_t pool_increment(const v1::Leg& leg) {
    return pool_share(std::max(leg.size_bytes(), std::bit_floor(leg.pool_demand_bytes())),
                      leg.pool_block_bytes());
}

Result<LegLayout> layout_filled(const v1::Volume& volume, std::uint64_t bytes) {
    if (model::has_all_blocks(volume.legs(0)))
        return fail(Code::invalid, "its full size is already allocated");
    LegLayout layout = present_layout(volume);
    layout.pool_data = std::min(layout.pool_data + model::whole_blocks(bytes, layout.pool_block),
                                layout.pool_demand);
    return with_members(volume, layout);
}

Result<LegLayout> layout_with_spare(const v1::Volume& volume) {
    LegLayout layout = present_layout(volume);
    layout.pool_spare = std::max(2 * layout.pool_spare, kSpareBlocks * layout.pool_block);
    return with_members(volume, layout);
}

/// The snapshots hold no more than is in use, and a new one adds at most one thin device.
void note_snapshot_space(const model::Cluster& cluster, v1::Volume& volume,
                         const v1::PoolSpace& used) {
    const bool is_first = std::ranges::none_of(cluster.snapshots, [&](const auto& entry) {
        return std::ranges::any_of(entry.second.parts(), [&](const v1::Snapshot::Part& part) {
            return part.leg_set() == model::leg_set_of(volume) &&
                   part.state() == v1::Snapshot::Part::COMPLETE;
        });
    });
    for (v1::Leg& leg : *volume.mutable_legs()) {
        const v1::PoolSpace before = is_first ? v1::PoolSpace() : leg.snapshot_space();
        const std::uint64_t added = model::whole_blocks(leg.size_bytes(), leg.pool_block_bytes());
        v1::PoolSpace& space = *leg.mutable_snapshot_space();
        space.set_data_bytes(std::min(used.data_bytes(), before.data_bytes() + added));
        space.set_metadata_bytes(
            std::min(used.metadata_bytes(),
                     before.metadata_bytes() + mapping_bytes(added / leg.pool_block_bytes())));
    }
}

void set_pool_sizes(v1::Leg& leg, const LegLayout& layout) {
    if (leg.pool_metadata_bytes() != 0 && leg.pool_metadata_bytes() != layout.pool_metadata) {
        v1::PoolSpace& earlier = *leg.add_earlier_pools();
        earlier.set_metadata_bytes(leg.pool_metadata_bytes());
        earlier.set_data_bytes(leg.pool_data_bytes());
    }
    leg.set_pool_block_bytes(layout.pool_block);
    leg.set_pool_metadata_bytes(layout.pool_metadata);
    leg.set_pool_data_bytes(layout.pool_data + layout.pool_spare);
    leg.set_pool_spare_bytes(layout.pool_spare);
    leg.set_pool_demand_bytes(layout.pool_demand);
    leg.set_thin(layout.thin);
}

void cut_pool(v1::Leg& leg, std::uint64_t capacity) {
    auto& earlier = *leg.mutable_earlier_pools();
    while (!earlier.empty() &&
           leg.pool_metadata_bytes() + earlier.rbegin()->data_bytes() > capacity) {
        leg.set_pool_metadata_bytes(earlier.rbegin()->metadata_bytes());
        leg.set_pool_data_bytes(earlier.rbegin()->data_bytes());
        earlier.RemoveLast();
    }
    const std::uint64_t room = capacity - std::min(capacity, leg.pool_metadata_bytes());
    leg.set_pool_data_bytes(std::min(leg.pool_data_bytes(), room - room % leg.pool_block_bytes()));
}

v1::Volume on_members_of(v1::Volume volume, std::uint64_t member_bytes) {
    // A member that is smaller than the initial member size is only partly built.
    if (member_bytes >= model::data_bytes(volume.legs(0).members(0)) ||
        member_bytes < least_member_bytes(volume))
        return volume;
    const std::uint64_t capacity = capacity_of(*model::shape_of(volume), Scope::leg, member_bytes);
    for (v1::Leg& leg : *volume.mutable_legs()) {
        for (v1::LogicalDisk& member : *leg.mutable_members())
            model::cut_member(member, model::space_for(member.checksums(), member_bytes));
        if (!model::is_multi_active(volume))
            cut_pool(leg, capacity);
    }
    const auto pending = std::ranges::find_if(volume.earlier_sizes(), [&](const auto& earlier) {
        return earlier.until_member_bytes() > member_bytes;
    });
    const std::uint64_t size =
        pending == volume.earlier_sizes().end() ? volume.size_bytes() : pending->size_bytes();
    return model::with_size(std::move(volume), size);
}

}  // namespace dnvme::plan
