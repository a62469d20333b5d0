// SPDX-License-Identifier: Apache-2.0
#include "scheduler/allocator.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "model/find_uuid.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "model/slices.h"
#include "scheduler/cluster_inventory.h"

namespace dnvme::plan {
namespace {

/// Limits the size of the record and of the dm table.
constexpr int kMaxSlices = 4096;

Error shortage(const v1::Volume& volume, const std::vector<const v1::Disk*>& disks,
               std::uint64_t needed, std::uint64_t free) {
    std::vector<std::string> names;
    names.reserve(disks.size());
    for (const v1::Disk* disk : disks)
        names.push_back(disk->name());
    const bool is_one = disks.size() == 1;
    return {
        Code::no_space,
        fmt::format("needs {} more on {} {} of node {}, which {} {} free: free space on {}, {}or "
                    "move the member with 'dnvmectl disk replace'",
                    format_size(needed), is_one ? "disk" : "disks", fmt::join(names, ", "),
                    disks[0]->node(), is_one ? "has" : "have", format_size(free),
                    is_one ? "that disk" : "these disks",
                    volume.placement().pinned() ? "" : "add a disk to the node, ")};
}

}  // namespace

bool Allocator::suits(const v1::Volume& volume, const v1::Leg& leg, const v1::Disk& disk) const {
    const auto is_there = [&](const v1::LogicalDisk& one) {
        return model::is_on(one, disk.uuid());
    };
    return !volume.placement().pinned() && !excluded_.contains(disk.name()) && !disk.failing() &&
           !cluster_.missing_disks.contains(disk.uuid()) &&
           !cluster_.unusable_disks.contains(disk.uuid()) &&
           model::sector_of(disk) <= model::sector_of(leg) &&
           cluster_.nodes.contains(disk.node()) && is_let_in(cluster_, volume.placement(), disk) &&
           !(model::has_raid(volume.redundancy()) &&
             std::ranges::any_of(model::LogicalDisks(leg), is_there));
}

std::vector<const v1::Disk*> Allocator::disks_for(const v1::Volume& volume, const v1::Leg& leg,
                                                  const v1::LogicalDisk& member) const {
    const v1::Disk* first = model::find_uuid(cluster_.disks, member.disk_uuid());
    std::vector<const v1::Disk*> disks;
    for (const auto& [name, disk] : cluster_.disks) {
        if (first != nullptr && disk.node() == first->node() &&
            (model::is_on(member, disk.uuid()) || suits(volume, leg, disk)))
            disks.push_back(&disk);
    }
    std::stable_partition(disks.begin(), disks.end(),
                          [&](const v1::Disk* disk) { return model::is_on(member, disk->uuid()); });
    return disks;
}

Result<std::string> Allocator::extend(const v1::Volume& volume, const v1::Leg& leg,
                                      v1::LogicalDisk& member, std::uint64_t bytes) {
    std::vector<const v1::Disk*> disks = disks_for(volume, leg, member);
    if (disks.empty())
        return fail(Code::precondition,
                    fmt::format("is on disk {}, which is not in the store", member.disk_uuid()));
    v1::LogicalDisk grown = member;
    model::cut_member(grown, member.size_bytes() - model::bytes_on(member, model::kUnallocated));
    const std::uint64_t more = bytes - grown.size_bytes();
    const model::DiskSlice last = model::slices_of(grown).back();
    const std::uint64_t end = last.offset + last.size;
    const v1::Disk* tail = model::find_uuid(cluster_.disks, last.disk_uuid);
    if (tail != nullptr && space_of(*tail).take({end, end + more})) {
        model::add_slice(grown, {last.disk_uuid, end, more});
        member = std::move(grown);
        return fmt::format("on disk {} of node {}, directly after its current extent", tail->name(),
                           tail->node());
    }
    std::uint64_t free = 0;
    for (const v1::Disk* disk : disks)
        free += space_of(*disk).total();
    if (free < more)
        return pass(shortage(volume, disks, more, free));
    std::ranges::stable_sort(disks, std::greater(), [&](const v1::Disk* disk) {
        return std::pair(model::is_on(member, disk->uuid()), space_of(*disk).total());
    });
    auto where = take(disks, grown, more);
    if (where)
        member = std::move(grown);
    return where;
}

/// Adds as few slices as possible, and exhausts each disk before it uses the next one.
Result<std::string> Allocator::take(const std::vector<const v1::Disk*>& disks,
                                    v1::LogicalDisk& member, std::uint64_t bytes) {
    auto spaces = spaces_;
    std::vector<std::string> places;
    for (const v1::Disk* disk : disks) {
        placement::FreeSpace& space = spaces.at(disk->uuid());
        std::vector<std::string> offsets;
        while (const std::uint64_t size = std::min(bytes, space.largest())) {
            const std::uint64_t offset = space.take_first(size).value();
            model::add_slice(member, {disk->uuid(), offset, size});
            offsets.push_back(format_size(offset));
            bytes -= size;
        }
        if (!offsets.empty())
            places.push_back(fmt::format("on disk {} of node {}, at offset {}", disk->name(),
                                         disk->node(), fmt::join(offsets, " and ")));
    }
    if (member.further_slices_size() > kMaxSlices)
        return fail(Code::no_space,
                    fmt::format("cannot use the fragmented free space of node {}: move the member "
                                "with 'dnvmectl disk replace'",
                                disks[0]->node()));
    spaces_ = std::move(spaces);
    return fmt::format("{}", fmt::join(places, ", and "));
}

Status Allocator::allocate(const v1::Volume& volume, const v1::Leg& leg, v1::LogicalDisk& member,
                           std::uint64_t bytes) {
    const v1::Disk& disk = *model::find_uuid(cluster_.disks, member.disk_uuid());
    const std::uint64_t size = std::min(bytes, space_of(disk).largest());
    if (size == 0)
        return pass(shortage(volume, {&disk}, bytes, 0));
    member.set_offset_bytes(space_of(disk).take_first(size).value());
    member.set_size_bytes(size);
    if (const auto rest = size == bytes ? std::string() : extend(volume, leg, member, bytes);
        !rest) {
        release(member);
        member.clear_size_bytes();
        return pass(rest.error());
    }
    return {};
}

void Allocator::release(const v1::LogicalDisk& member) {
    for (const model::DiskSlice& slice : model::slices_of(member)) {
        if (const v1::Disk* disk = model::find_uuid(cluster_.disks, slice.disk_uuid))
            (void)space_of(*disk).give_back({slice.offset, slice.offset + slice.size});
    }
}

placement::FreeSpace& Allocator::space_of(const v1::Disk& disk) {
    const auto known = spaces_.find(disk.uuid());
    return known != spaces_.end()
               ? known->second
               : spaces_.emplace(disk.uuid(), free_space(cluster_, disk)).first->second;
}

}  // namespace dnvme::plan
