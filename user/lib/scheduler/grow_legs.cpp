// SPDX-License-Identifier: Apache-2.0
#include "scheduler/grow_legs.h"

#include <algorithm>
#include <map>
#include <optional>

#include <fmt/format.h>

#include "base/size.h"
#include "model/growth.h"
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
        const bool behind = space.take({end, end + more});
        const auto offset = behind ? std::optional(end) : space.take_first(more);
        if (!offset)
            return fail(
                Code::no_space,
                fmt::format(
                    "{} needs {} more contiguous space on disk {} of node {}, but the largest free "
                    "extent has {}: free space on that disk, or choose a smaller size",
                    name, format_size(more), disk->name(), disk->node(),
                    format_size(space.largest())));
        model::add_slice(member, *offset, more);
        member.set_bitmap_covers(false);  // made for an array of another size
        notes.push_back(fmt::format(
            "{} grows by {} on disk {} of node {}, {}", name, format_size(more), disk->name(),
            disk->node(),
            behind ? "directly after its current extent" : "at offset " + format_size(*offset)));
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

/// Whatever it takes from now on; what it takes now becomes the last of the earlier ones.
void set_sizes(v1::Leg& leg, const model::LegLayout& layout) {
    *leg.add_earlier() = model::sizes_of(leg).back();
    leg.set_size_bytes(layout.size);
    leg.set_pool_metadata_bytes(layout.pool_metadata);
    leg.set_pool_data_bytes(layout.thin ? layout.pool_data : 0);
    leg.set_pool_spare_bytes(layout.pool_spare);
}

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

Result<GrownVolume> grow_legs(const model::Cluster& cluster, v1::Volume volume,
                              const model::VolumeLayout& layout) {
    Grower grower(cluster);
    for (int i = 0; i < volume.legs_size(); i++) {
        v1::Leg& leg = *volume.mutable_legs(i);
        set_sizes(leg, layout.leg);
        if (Status grown = grower.grow(leg, std::to_string(i), layout.leg.member); !grown)
            return pass(grown.error());
    }
    volume.set_size_bytes(layout.size);
    return GrownVolume{.volume = std::move(volume), .notes = std::move(grower.notes)};
}

Result<v1::Volume> grow_pools(const model::Cluster& cluster, v1::Volume volume, bool spare) {
    if (Status whole = check_whole(volume); !whole && model::has_parity(volume.redundancy()))
        return pass(whole.error());
    end_rebuilds(volume);
    const auto layout = spare ? model::layout_with_spare(volume) : model::layout_filled(volume);
    if (!layout)
        return pass(layout.error());
    auto grown = grow_legs(cluster, std::move(volume), *layout);
    if (!grown)
        return pass(grown.error());
    return std::move(grown->volume);
}

Status check_whole(const v1::Volume& volume) {
    const bool formatted = std::all_of(volume.legs().begin(), volume.legs().end(),
                                       [](const v1::Leg& leg) { return leg.formatted(); });
    if (formatted && model::is_in_sync(volume))
        return {};
    return fail(Code::precondition, "not all of its members are in sync: try again when they are");
}

}  // namespace dnvme::plan
