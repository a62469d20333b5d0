// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/thin/pool_layout.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include <fmt/format.h>

#include "base/size.h"
#include "model/checksums.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/slices.h"
#include "model/snapshots.h"
#include "model/sparse.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {
namespace {

/// The first allocation of spare blocks. It exceeds the number of writes in a typical queue.
constexpr std::uint64_t kSpareBlocks = 256;
/// dm-thin ignores the part of a metadata device beyond 255 * 16320 blocks of 4 KiB.
constexpr std::uint64_t kMaxPoolMetadata = 16256 * model::kMiB;
/// A generous growth on sparse members adds this fraction of the demand, which is too little to be
/// returned.
constexpr std::uint64_t kGenerousShare = 64;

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
            std::max(layout.pool_data, model::usable_bytes(leg) - leg.pool_spare_bytes());
        layout.pool_spare = std::max(layout.pool_spare, leg.pool_spare_bytes());
        layout.pool_demand = std::max(layout.pool_demand, leg.pool_demand_bytes());
        if (!leg.has_sparse())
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

/// The leg set of the first leg. The others have the same volumes and snapshots.
std::string first_leg_set(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto recorded = cluster.volumes.find(volume.name());
    const auto parts = recorded == cluster.volumes.end()
                           ? std::vector<const v1::Volume*>()
                           : model::pooled_parts(cluster, recorded->second);
    return model::leg_set_of(parts.empty() ? volume : *parts.front());
}

/// What one pool of a leg set may have to hold.
struct Contents {
    std::vector<std::uint64_t> writable;  ///< the sizes of the thin devices, in whole blocks
    std::uint64_t held_data = 0;          ///< by snapshots
    std::uint64_t held_metadata = 0;
};

Contents contents_of(const model::Cluster& cluster, const v1::Volume& volume) {
    const std::string leg_set = first_leg_set(cluster, volume);
    Contents contents;
    const auto add = [&](const v1::Volume& one) {
        if (!model::is_read_only(one) && !model::is_retained(cluster, one) && !one.legs().empty())
            contents.writable.push_back(
                model::whole_blocks(one.legs(0).size_bytes(), volume.legs(0).pool_block_bytes()));
    };
    add(volume);
    for (const v1::Volume* other : model::volumes_on(cluster, leg_set)) {
        if (model::record_uuid(*other) != model::record_uuid(volume))
            add(*other);
    }
    if (!model::has_snapshots(cluster, leg_set))
        return contents;
    for (const v1::Leg& leg : volume.legs()) {
        contents.held_data = std::max(contents.held_data, leg.snapshot_space().data_bytes());
        contents.held_metadata =
            std::max(contents.held_metadata, leg.snapshot_space().metadata_bytes());
    }
    return contents;
}

/// On sparse members, the metadata follows the data area: no thin device maps more blocks than are
/// usable, and the balloon and any one thin device together map no more than the pool has. A return
/// of space therefore needs no further metadata.
std::uint64_t metadata_for(const v1::Volume& volume, const Contents& contents,
                           const LegLayout& layout) {
    const bool is_sparse = std::ranges::all_of(volume.legs(), &v1::Leg::has_sparse);
    std::uint64_t mapped = 0;
    std::uint64_t largest = 0;
    for (std::uint64_t bytes : contents.writable) {
        bytes = is_sparse ? std::min(bytes, layout.pool_data) : bytes;
        mapped += bytes;
        largest = std::max(largest, bytes);
    }
    const auto needed = [&](std::uint64_t bytes) {
        return pool_metadata_for(bytes / layout.pool_block, contents.held_metadata);
    };
    std::uint64_t pool = layout.pool_data;
    for (const v1::Leg& leg : volume.legs())
        pool = std::max(pool, leg.pool_data_bytes() - leg.pool_spare_bytes());
    return std::max(needed(mapped),
                    is_sparse ? std::min(needed(mapped - largest + pool), kMaxPoolMetadata) : 0);
}

/// Each growth of the metadata lengthens the tables, so it adds at least a quarter.
LegLayout with_metadata(const v1::Volume& volume, const Contents& contents, LegLayout layout) {
    const std::uint64_t metadata = metadata_for(volume, contents, layout);
    if (metadata > layout.pool_metadata)
        layout.pool_metadata = std::max(
            metadata, std::min(model::whole_blocks(layout.pool_metadata / 4 * 5, model::kMiB),
                               kMaxPoolMetadata));
    return layout;
}

std::uint64_t generous_bytes(const v1::Leg& leg, std::uint64_t demand) {
    return leg.has_sparse() ? model::whole_blocks(demand / kGenerousShare, leg.pool_block_bytes())
                            : pool_margin(leg);
}

/// Returns @p volume with the size that it had before the first resize that @p is_pending.
template <class Test>
v1::Volume before_resizes(v1::Volume volume, const Test& is_pending) {
    const auto pending = std::ranges::find_if(volume.earlier_sizes(), is_pending);
    const std::uint64_t size = pending == volume.earlier_sizes().end()
                                   ? volume.size_bytes()
                                   : std::min(volume.size_bytes(), pending->size_bytes());
    return model::with_size(std::move(volume), size);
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
    const Contents contents = contents_of(cluster, volume);
    layout.pool_demand = std::reduce(contents.writable.begin(), contents.writable.end()) +
                         model::whole_blocks(contents.held_data, layout.pool_block);
    if (!layout.thin && layout.pool_demand > layout.pool_data)
        layout.pool_data = layout.pool_demand +
                           (is_generous ? generous_bytes(volume.legs(0), layout.pool_demand) : 0);
    return with_members(volume, with_metadata(volume, contents, layout));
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

/// The margin is part of the pool's table. Without sparse members, it follows the demand in steps,
/// so that a snapshot rarely causes a reload.
std::uint64_t pool_margin(const v1::Leg& leg) {
    if (leg.has_sparse())
        return std::max(leg.sparse().margin_bytes(), least_margin(leg.pool_block_bytes()));
    return pool_share(std::max(leg.size_bytes(), std::bit_floor(leg.pool_demand_bytes())),
                      leg.pool_block_bytes());
}

Result<LegLayout> layout_filled(const model::Cluster& cluster, const v1::Volume& volume,
                                std::uint64_t bytes) {
    if (model::has_all_blocks(volume.legs(0)))
        return fail(Code::invalid, "its full size is already allocated");
    LegLayout layout = present_layout(volume);
    layout.pool_data = std::min(layout.pool_data + model::whole_blocks(bytes, layout.pool_block),
                                layout.pool_demand);
    return with_members(volume, with_metadata(volume, contents_of(cluster, volume), layout));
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
    const std::uint64_t usable = layout.pool_data + layout.pool_spare;
    leg.set_pool_data_bytes(leg.has_sparse() ? std::max(leg.pool_data_bytes(), usable) : usable);
    if (leg.has_sparse()) {
        v1::SparseLeg& sparse = *leg.mutable_sparse();
        sparse.set_returned_bytes(leg.pool_data_bytes() - usable);
        sparse.set_zeroed_bytes(std::min(sparse.zeroed_bytes(), sparse.returned_bytes()));
        sparse.set_mapped_bytes(std::max(sparse.mapped_bytes(), sparse.returned_bytes()));
    }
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

v1::Volume on_ready_members(v1::Volume volume) {
    std::uint64_t growths = UINT64_MAX;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (!model::is_held(leg))
            continue;
        v1::SparseLeg& sparse = *leg.mutable_sparse();
        const v1::SparseLeg::Held& held = sparse.held();
        growths = std::min(growths, held.growths());
        cut_pool(leg, held.pool().metadata_bytes() + held.pool().data_bytes());
        sparse.set_margin_bytes(held.margin_bytes());
        // The span is the sum of the limit and the freed bytes, so zeroed_bytes must stay.
        sparse.set_returned_bytes(std::min(held.balloon_bytes(), sparse.mapped_bytes()));
    }
    return growths == UINT64_MAX
               ? volume
               : before_resizes(std::move(volume), [&](const v1::EarlierSize& earlier) {
                     return earlier.until_growths() > growths;
                 });
}

v1::Volume on_members_of(v1::Volume volume, std::uint64_t member_bytes) {
    // A member that is smaller than the initial member size is only partly built.
    if (member_bytes >= model::data_bytes(volume.legs(0).members(0)) ||
        member_bytes < least_member_bytes(volume))
        return volume;
    const std::uint64_t capacity = capacity_of(*model::shape_of(volume), Scope::leg, member_bytes);
    for (v1::Leg& leg : *volume.mutable_legs()) {
        for (v1::LogicalDisk& member : *leg.mutable_members()) {
            if (leg.has_sparse())
                member.set_virtual_bytes(member_bytes);
            else
                model::cut_member(member, model::space_for(member.checksums(), member_bytes));
        }
        if (!model::is_multi_active(volume))
            cut_pool(leg, capacity);
    }
    return before_resizes(std::move(volume), [&](const v1::EarlierSize& earlier) {
        return earlier.until_member_bytes() > member_bytes;
    });
}

}  // namespace dnvme::plan
