// SPDX-License-Identifier: Apache-2.0
#include "scheduler/grow_legs.h"

#include <algorithm>
#include <map>
#include <optional>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/size.h"
#include "model/growth.h"
#include "model/pool_layout.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "scheduler/place_legs.h"

namespace dnvme::plan {
namespace {

/// Gives the members of one volume more of their disks.
class Grower {
  public:
    explicit Grower(const model::Cluster& cluster) : cluster_(cluster), topology_(cluster) {}

    Status grow(v1::Leg& leg, const std::string& number, std::uint64_t member_bytes) {
        for (int i = 0; i < leg.members_size(); i++) {
            v1::LogicalDisk& member = *leg.mutable_members(i);
            const std::string name = fmt::format("member {}.{}", number, i);
            if (member.size_bytes() == member_bytes)
                continue;
            if (Status grown = grow(member, name, member_bytes - member.size_bytes()); !grown)
                return grown;
        }
        return {};
    }

    std::vector<std::string> notes;

  private:
    Status grow(v1::LogicalDisk& member, const std::string& name, std::uint64_t more) {
        const v1::Disk* disk = topology_.disk(member.disk_uuid());
        if (disk == nullptr)
            return fail(Code::precondition, fmt::format("{}: its disk {} is not in the store", name,
                                                        member.disk_uuid()));
        placement::FreeSpace& space = space_of(*disk);
        const model::Piece last = model::slices_of(member).back();
        const std::uint64_t end = last.offset + last.size;
        if (space.total() < more)
            return fail(Code::no_space,
                        fmt::format("{} needs {} more on disk {} of node {}, which has {} free: "
                                    "free space on that disk, or move the member with 'dnvmectl "
                                    "disk replace'",
                                    name, format_size(more), disk->name(), disk->node(),
                                    format_size(space.total())));
        member.set_bitmap_covers(false);  // made for an array of another size
        const std::string grows = fmt::format("{} grows by {} on disk {} of node {}", name,
                                              format_size(more), disk->name(), disk->node());
        if (space.take({end, end + more})) {
            model::add_slice(member, end, more);
            notes.push_back(grows + ", directly after its current extent");
            return {};
        }
        std::vector<std::string> offsets;
        for (std::uint64_t left = more; left != 0;) {
            const std::uint64_t bytes = std::min(left, space.largest());
            const auto offset = bytes == 0 ? std::nullopt : space.take_first(bytes);
            if (!offset || member.further_slices_size() == DNVME_EXTENTS_MAX)
                return fail(Code::no_space,
                            fmt::format("{} cannot use the fragmented free space of disk {}: move "
                                        "the member with 'dnvmectl disk replace'",
                                        name, disk->name()));
            model::add_slice(member, *offset, bytes);
            offsets.push_back(format_size(*offset));
            left -= bytes;
        }
        notes.push_back(fmt::format("{}, at offset {}", grows, fmt::join(offsets, " and ")));
        return {};
    }

    placement::FreeSpace& space_of(const v1::Disk& disk) {
        const auto known = spaces_.find(disk.uuid());
        return known != spaces_.end()
                   ? known->second
                   : spaces_.emplace(disk.uuid(), free_space(cluster_, disk)).first->second;
    }

    const model::Cluster& cluster_;
    const model::Topology topology_;
    std::map<std::string, placement::FreeSpace> spaces_;  ///< by uuid of the disk
};

/// An array does not change its size in the middle of one: they begin anew when it has.
void end_rebuilds(v1::Volume& volume) {
    for (v1::Leg& leg : *volume.mutable_legs()) {
        for (v1::LogicalDisk& member : *leg.mutable_members()) {
            if (member.sync() == v1::LogicalDisk::REBUILDING)
                member.set_sync(v1::LogicalDisk::STALE);
        }
    }
}

}  // namespace

Result<GrownVolume> grow_pools(const model::Cluster& cluster, v1::Volume volume,
                               const model::LegLayout& layout) {
    const bool grows = std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return leg.members(0).size_bytes() < layout.member;
    });
    if (Status whole = check_whole(volume);
        grows && !whole && model::has_parity(volume.redundancy()))
        return pass(whole.error(), "its pools cannot grow");
    if (grows)
        end_rebuilds(volume);
    Grower grower(cluster);
    for (int i = 0; i < volume.legs_size(); i++) {
        v1::Leg& leg = *volume.mutable_legs(i);
        model::set_pool_sizes(leg, layout);
        if (Status grown = grower.grow(leg, std::to_string(i), layout.member); !grown)
            return pass(grown.error());
    }
    return GrownVolume{.volume = std::move(volume), .notes = std::move(grower.notes)};
}

Result<GrownVolume> grow_legs(const model::Cluster& cluster, v1::Volume volume,
                              const model::VolumeLayout& layout) {
    model::note_resize(volume, layout.leg.member);
    return grow_pools(cluster, model::with_size(std::move(volume), layout.size), layout.leg);
}

Result<GrownVolume> fit_pools(const model::Cluster& cluster, const v1::Volume& volume,
                              bool is_generous) {
    auto grown =
        model::layout_needed(cluster, volume, is_generous).and_then([&](const auto& layout) {
            return grow_pools(cluster, volume, layout);
        });
    return !grown && is_generous ? fit_pools(cluster, volume) : grown;
}

Result<v1::Volume> refill_pools(const model::Cluster& cluster, const v1::Volume& volume) {
    constexpr std::uint64_t kLeast = 4 * model::kMiB;
    const bool is_spare = model::has_all_blocks(volume.legs(0));
    for (std::uint64_t bytes = model::pool_increment(volume.legs(0));; bytes /= 2) {
        auto grown =
            (is_spare ? model::layout_with_spare(volume) : model::layout_filled(volume, bytes))
                .and_then([&](const auto& layout) { return grow_pools(cluster, volume, layout); });
        if (grown || is_spare || grown.error().code() != Code::no_space || bytes <= kLeast)
            return grown.map(&GrownVolume::volume);
    }
}

Status check_whole(const v1::Volume& volume) {
    const bool formatted = std::all_of(volume.legs().begin(), volume.legs().end(),
                                       [](const v1::Leg& leg) { return leg.formatted(); });
    if (formatted && model::is_in_sync(volume))
        return {};
    return fail(Code::precondition, "not all of its members are in sync: try again when they are");
}

}  // namespace dnvme::plan
