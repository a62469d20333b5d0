// SPDX-License-Identifier: Apache-2.0
#include "scheduler/new_member.h"

#include <utility>
#include <vector>

#include "base/uuid.h"
#include "model/disk_damage.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "placement/place_one.h"
#include "scheduler/place_legs.h"

namespace dnvme::plan {
namespace {

/// Identifies disks by name. A disk that is not in the store has no location. A member that moves
/// counts as being on its new disk.
placement::Others others_of(const model::Cluster& cluster, const v1::Volume& volume,
                            MemberNumber number) {
    std::map<std::string, std::string> names;
    for (const auto& [name, disk] : cluster.disks)
        names[disk.uuid()] = name;
    placement::Others others;
    const v1::Leg& leg = volume.legs(number.leg);
    for (const v1::LogicalDisk& one : model::LogicalDisks(leg)) {
        for (const std::string& uuid : model::disks_of(one)) {
            if (names.contains(uuid))
                others.absent.insert(names.at(uuid));
        }
    }
    for (int i = 0; i < leg.members_size(); i++) {
        const v1::LogicalDisk& member = leg.members(i);
        const auto disk =
            names.find((member.has_successor() ? member.successor() : member).disk_uuid());
        if (i == number.member || disk == names.end())
            continue;
        others.disks.push_back(disk->second);
        if (volume.redundancy() == v1::REDUNDANCY_RAID10 && i == (number.member ^ 1))
            others.mirror = disk->second;
    }
    return others;
}

/// Places a member that fits into no single free extent. @p wanted describes the whole member.
Result<v1::LogicalDisk> place_in_slices(const model::Cluster& cluster, const v1::Volume& volume,
                                        MemberNumber number, LegsWanted wanted,
                                        placement::Others others, std::int64_t now_unix_s) {
    const std::uint64_t bytes = std::exchange(wanted.layout.member, placement::kAlignment);
    Allocator allocator(cluster, others.absent);
    const v1::Leg& leg = volume.legs(number.leg);
    std::map<std::string, std::uint64_t> room;  // by node name
    for (const auto& [name, disk] : cluster.disks) {
        if (allocator.suits(volume, leg, disk))
            room[disk.node()] += allocator.space_of(disk).total();
    }
    for (const auto& [name, disk] : cluster.disks) {
        if (room[disk.node()] < bytes || !allocator.suits(volume, leg, disk))
            others.absent.insert(name);
    }
    return place_one(cluster, wanted, others).and_then([&](const placement::Member& first) {
        v1::LogicalDisk member =
            new_member(leg.members(number.member), cluster.disks.at(first.disk), 0, 0, now_unix_s);
        return allocator.allocate(volume, leg, member, bytes).map([&] { return member; });
    });
}

}  // namespace

bool can_do_without(const v1::Volume& volume, const v1::Leg& leg, const std::string& disk_uuid,
                    const std::function<bool(const std::string&)>& is_there) {
    std::vector<bool> rest;
    for (const v1::LogicalDisk& member : leg.members())
        rest.push_back(!model::is_on(member, disk_uuid) && model::all_disks(member, is_there) &&
                       member.sync() == v1::LogicalDisk::IN_SYNC);
    return leg.formatted() && model::survives(volume.redundancy(), rest);
}

bool has_scrub_findings(const v1::Volume& volume) {
    return !volume.scrub().findings().empty() || !volume.scrub().current().findings().empty();
}

void replace_member(v1::Volume& volume, MemberNumber number, v1::LogicalDisk member) {
    *volume.mutable_legs(number.leg)->mutable_members(number.member) = std::move(member);
}

void move_member(v1::Volume& volume, MemberNumber number, v1::LogicalDisk successor) {
    *volume.mutable_legs(number.leg)->mutable_members(number.member)->mutable_successor() =
        std::move(successor);
}

v1::LogicalDisk new_member(const v1::LogicalDisk& old, const v1::Disk& disk,
                           std::uint64_t offset_bytes, std::uint64_t size_bytes,
                           std::int64_t now_unix_s) {
    v1::LogicalDisk member;
    member.set_uuid(make_uuid());
    member.set_disk_uuid(disk.uuid());
    member.set_offset_bytes(offset_bytes);
    member.set_size_bytes(size_bytes);
    member.set_checksums(old.checksums());
    member.set_virtual_bytes(old.virtual_bytes());
    member.set_limit_bytes(old.limit_bytes());
    member.set_ready_bytes(old.limit_bytes());
    member.set_sync(v1::LogicalDisk::STALE);
    member.set_partial(true);
    member.set_sync_since_unix_s(now_unix_s);
    return member;
}

Result<v1::LogicalDisk> place_member(const model::Cluster& cluster, const v1::Volume& volume,
                                     MemberNumber number, const std::set<std::string>& absent,
                                     std::int64_t now_unix_s) {
    const auto shape = model::shape_of(volume);
    if (!shape)
        return pass(shape.error());
    const v1::LogicalDisk& old = volume.legs(number.leg).members(number.member);
    const std::uint64_t bytes = old.size_bytes();
    LegsWanted wanted{.shape = *shape, .layout = {}, .rules = volume.placement(), .pins = {}};
    wanted.layout.member = bytes;
    wanted.sector_bytes = model::sector_of(volume);
    placement::Others others = others_of(cluster, volume, number);
    others.absent.insert(absent.begin(), absent.end());
    others.absent.merge(model::failing_disks(cluster));
    const auto placed = place_one(cluster, wanted, others);
    if (placed)
        return new_member(old, cluster.disks.at(placed->disk), placed->offset_bytes, bytes,
                          now_unix_s);
    auto sliced = place_in_slices(cluster, volume, number, wanted, others, now_unix_s);
    return sliced ? sliced : pass(placed.error());
}

}  // namespace dnvme::plan
