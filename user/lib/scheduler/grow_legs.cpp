// SPDX-License-Identifier: Apache-2.0
#include "scheduler/grow_legs.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "model/checksums.h"
#include "model/growth.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "model/sparse.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/allocator.h"

namespace dnvme::plan {
namespace {

/// The treatment of a stale mirror member whose node lacks the space.
enum class Stale { must_grow, may_lack_space };

/// The space that @p member needs. Unless it is sparse, it must hold @p data_bytes.
std::uint64_t space_needed(const v1::LogicalDisk& member, std::uint64_t data_bytes) {
    return model::space_for(member.checksums(),
                            member.limit_bytes() != 0 ? member.limit_bytes() : data_bytes);
}

/// Extends the members that are in-sync, or the others, to hold @p data_bytes.
Status extend_members(Allocator& allocator, GrownVolume& grown, std::uint64_t data_bytes,
                      bool in_sync, Stale stale) {
    for (int i = 0; i < grown.volume.legs_size(); i++) {
        v1::Leg& leg = *grown.volume.mutable_legs(i);
        for (int j = 0; j < leg.members_size(); j++) {
            v1::LogicalDisk& member = *leg.mutable_members(j);
            const std::uint64_t bytes = space_needed(member, data_bytes);
            if (member.size_bytes() >= bytes ||
                (member.sync() == v1::LogicalDisk::IN_SYNC) != in_sync)
                continue;
            const std::uint64_t more = bytes - member.size_bytes();
            const std::uint64_t lacking = model::bytes_on(member, model::kUnallocated);
            if (!leg.has_sparse())
                member.set_bitmap_covers(false);  // the bitmap is for an array of another size
            if (const auto where = allocator.extend(grown.volume, leg, member, bytes))
                grown.notes.push_back(
                    fmt::format("member {}.{} grows by {} {}", i, j, format_size(more), *where));
            else if (!in_sync && (stale == Stale::may_lack_space || lacking != 0))
                model::add_slice(member, {model::kUnallocated, lacking, more});
            else
                return fail(where.error().code(),
                            fmt::format("member {}.{} {}", i, j, where.error().message()));
        }
    }
    return {};
}

/// A move is cancelled if its destination lacks the space.
void extend_successors(Allocator& allocator, GrownVolume& grown, std::uint64_t data_bytes) {
    for (int i = 0; i < grown.volume.legs_size(); i++) {
        v1::Leg& leg = *grown.volume.mutable_legs(i);
        for (int j = 0; j < leg.members_size(); j++) {
            v1::LogicalDisk& member = *leg.mutable_members(j);
            const auto bytes = space_needed(member.successor(), data_bytes);
            if (!member.has_successor() || member.successor().size_bytes() >= bytes ||
                allocator.extend(grown.volume, leg, *member.mutable_successor(), bytes))
                continue;
            member.clear_successor();
            grown.notes.push_back(fmt::format(
                "member {}.{} no longer moves, because its new disk lacks the space", i, j));
        }
    }
}

/// The in-sync members get their space first.
Result<GrownVolume> grow_members(const model::Cluster& cluster, v1::Volume volume,
                                 std::uint64_t bytes, Stale stale) {
    Allocator allocator(cluster);
    GrownVolume grown{.volume = std::move(volume), .notes = {}};
    for (const bool in_sync : {true, false}) {
        if (Status extended = extend_members(allocator, grown, bytes, in_sync, stale); !extended)
            return pass(extended.error());
    }
    extend_successors(allocator, grown, bytes);
    return grown;
}

/// An array or a copy device cannot grow during a rebuild, so the rebuild is interrupted. In a
/// raid1 with sparse members, the bitmap keeps its progress.
void end_rebuilds(v1::Volume& volume) {
    const bool has_stripes = model::has_stripes(volume.redundancy());
    for (v1::Leg& leg : *volume.mutable_legs()) {
        model::change_logical_disks(leg, [&](v1::LogicalDisk& member) {
            if (member.sync() != v1::LogicalDisk::REBUILDING)
                return;
            member.set_sync(v1::LogicalDisk::STALE);
            member.set_bitmap_covers(member.bitmap_covers() && !has_stripes);
        });
    }
}

Result<GrownVolume> grow(const model::Cluster& cluster, v1::Volume volume, const LegLayout& layout,
                         Stale stale) {
    const auto has_larger_array = grow_sparse_legs(volume, layout);
    if (!has_larger_array)
        return pass(has_larger_array.error());
    bool grows = *has_larger_array;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (leg.has_sparse())
            continue;
        grows |= model::data_bytes(leg.members(0)) < layout.member;
        set_pool_sizes(leg, layout);
    }
    if (Status whole = check_whole(volume);
        grows && !whole && model::has_parity(volume.redundancy()))
        return pass(whole.error(), "its pools cannot grow");
    if (grows)
        end_rebuilds(volume);
    return grow_members(cluster, std::move(volume), layout.member, stale);
}

Result<v1::Volume> fill_by(const model::Cluster& cluster, const v1::Volume& volume,
                           std::uint64_t bytes, Stale stale) {
    return layout_filled(cluster, volume, bytes)
        .and_then([&](const auto& layout) { return grow(cluster, volume, layout, stale); })
        .map(&GrownVolume::volume);
}

/// Grows a thin pool by @p bytes, or by the part that fits. More than @p modest is granted only if
/// twice as much would fit, so that one margin cannot take the last space from other volumes.
Result<v1::Volume> fill(const model::Cluster& cluster, const v1::Volume& volume,
                        std::uint64_t bytes, std::uint64_t modest, Stale stale) {
    constexpr std::uint64_t kLeast = 4 * model::kMiB;
    while (bytes > modest && !fill_by(cluster, volume, 2 * bytes, stale))
        bytes = std::max(bytes / 2, modest);
    for (;; bytes /= 2) {
        auto grown = fill_by(cluster, volume, bytes, stale);
        if (grown || grown.error().code() != Code::no_space || bytes <= kLeast)
            return grown;
    }
}

Result<v1::Volume> refill(const model::Cluster& cluster, const v1::Volume& volume,
                          PoolReading reading, Stale stale) {
    const v1::Leg& leg = volume.legs(0);
    if (model::has_all_blocks(leg))
        return layout_with_spare(volume)
            .and_then([&](const auto& layout) { return grow(cluster, volume, layout, stale); })
            .map(&GrownVolume::volume);
    if (!leg.has_sparse())
        return fill(cluster, volume, pool_margin(leg), pool_margin(leg), stale);
    const std::uint64_t usable = model::usable_bytes(leg);
    const std::uint64_t modest = least_margin(leg.pool_block_bytes());
    reading.used_bytes = std::max(reading.used_bytes, usable - std::min(usable, pool_margin(leg)));
    const std::uint64_t margin = next_margin(volume, reading);
    const std::uint64_t wanted =
        std::max(thin_pool_bytes(leg, reading.used_bytes, margin), usable + modest);
    return fill(cluster, volume, wanted - usable, modest, stale).map([&](v1::Volume grown) {
        // With less space than it wanted, the pool must not count as low at once.
        const std::uint64_t size = model::usable_bytes(grown.legs(0));
        const std::uint64_t free = size - std::min(size, reading.used_bytes);
        set_margin(grown, size >= wanted ? margin : std::min(margin, free / 2), reading);
        return grown;
    });
}

}  // namespace

Result<GrownVolume> grow_pools(const model::Cluster& cluster, v1::Volume volume,
                               const LegLayout& layout) {
    return grow(cluster, std::move(volume), layout, Stale::must_grow);
}

Result<GrownVolume> grow_legs(const model::Cluster& cluster, v1::Volume volume,
                              const VolumeLayout& layout) {
    return grow_pools(cluster, std::move(volume), layout.leg).map([&](GrownVolume grown) {
        model::note_resize(grown.volume, grown.volume.legs(0));
        grown.volume = model::with_size(std::move(grown.volume), layout.size);
        return grown;
    });
}

Result<GrownVolume> fit_pools(const model::Cluster& cluster, const v1::Volume& volume,
                              bool is_generous) {
    auto grown = layout_needed(cluster, volume, is_generous).and_then([&](const auto& layout) {
        return grow_pools(cluster, volume, layout);
    });
    return !grown && is_generous ? fit_pools(cluster, volume) : grown;
}

Result<v1::Volume> refill_pools(const model::Cluster& cluster, const v1::Volume& volume,
                                PoolReading reading) {
    auto grown = refill(cluster, volume, reading, Stale::must_grow);
    return grown || model::is_in_sync(volume)
               ? grown
               : refill(cluster, volume, reading, Stale::may_lack_space);
}

std::uint64_t growth_room(const model::Cluster& cluster, const v1::Volume& volume,
                          std::uint64_t most) {
    const std::uint64_t size = model::data_bytes(volume.legs(0).members(0));
    const Stale stale =
        model::has_parity(volume.redundancy()) ? Stale::must_grow : Stale::may_lack_space;
    std::uint64_t fits = 0;
    std::uint64_t limit = (most + model::kMiB - 1) / model::kMiB;
    for (std::uint64_t tried = limit; fits < limit; tried = (fits + limit + 1) / 2) {
        v1::Volume larger = volume;
        for (v1::Leg& leg : *larger.mutable_legs()) {
            model::change_logical_disks(leg, [&](v1::LogicalDisk& member) {
                if (leg.has_sparse())
                    member.set_limit_bytes(member.limit_bytes() + tried * model::kMiB);
            });
        }
        if (grow_members(cluster, std::move(larger), size + tried * model::kMiB, stale))
            fits = tried;
        else
            limit = tried - 1;
    }
    return fits * model::kMiB;
}

Status check_whole(const v1::Volume& volume) {
    const bool formatted = std::all_of(volume.legs().begin(), volume.legs().end(),
                                       [](const v1::Leg& leg) { return leg.formatted(); });
    if (formatted && model::is_in_sync(volume))
        return {};
    return fail(Code::precondition, "not all of its members are in sync: try again when they are");
}

}  // namespace dnvme::plan
