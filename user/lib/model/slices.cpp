// SPDX-License-Identifier: Apache-2.0
#include "model/slices.h"

namespace dnvme::model {

std::vector<DiskSlice> slices_of(const v1::LogicalDisk& member) {
    std::vector<DiskSlice> slices{{member.disk_uuid(), member.offset_bytes(), member.size_bytes()}};
    for (const v1::Slice& slice : member.further_slices()) {
        slices.front().size -= slice.size_bytes();
        slices.push_back({slice.disk_uuid().empty() ? member.disk_uuid() : slice.disk_uuid(),
                          slice.offset_bytes(), slice.size_bytes()});
    }
    return slices;
}

std::optional<DiskSlice> locate(const v1::LogicalDisk& member, std::uint64_t offset) {
    for (const DiskSlice& slice : slices_of(member)) {
        if (offset < slice.size)
            return DiskSlice{slice.disk_uuid, slice.offset + offset, slice.size - offset};
        offset -= slice.size;
    }
    return std::nullopt;
}

std::vector<std::string> disks_of(const v1::LogicalDisk& member) {
    std::vector<std::string> disks;
    for (const DiskSlice& slice : slices_of(member)) {
        if (std::ranges::count(disks, slice.disk_uuid) == 0)
            disks.push_back(slice.disk_uuid);
    }
    return disks;
}

std::uint64_t bytes_on(const v1::LogicalDisk& member, const std::string& disk_uuid) {
    std::uint64_t bytes = 0;
    for (const DiskSlice& slice : slices_of(member))
        bytes += slice.disk_uuid == disk_uuid ? slice.size : 0;
    return bytes;
}

bool is_on(const v1::LogicalDisk& member, const std::string& disk_uuid) {
    return any_disk(member, [&](const std::string& uuid) { return uuid == disk_uuid; });
}

bool is_within(const v1::LogicalDisk& member, const std::set<std::string>& disks) {
    return all_disks(member, [&](const std::string& uuid) { return disks.contains(uuid); });
}

void add_slice(v1::LogicalDisk& member, const DiskSlice& slice) {
    const DiskSlice last = slices_of(member).back();
    member.set_size_bytes(member.size_bytes() + slice.size);
    if (last.disk_uuid == slice.disk_uuid && last.offset + last.size == slice.offset) {
        if (!member.further_slices().empty())
            member.mutable_further_slices()->rbegin()->set_size_bytes(last.size + slice.size);
        return;
    }
    v1::Slice& added = *member.add_further_slices();
    added.set_offset_bytes(slice.offset);
    added.set_size_bytes(slice.size);
    if (slice.disk_uuid != member.disk_uuid())
        added.set_disk_uuid(slice.disk_uuid);
}

void cut_member(v1::LogicalDisk& member, std::uint64_t bytes) {
    std::uint64_t excess = member.size_bytes() - std::min(bytes, member.size_bytes());
    member.set_size_bytes(member.size_bytes() - excess);
    auto& slices = *member.mutable_further_slices();
    for (; !slices.empty() && slices.rbegin()->size_bytes() <= excess; slices.RemoveLast())
        excess -= slices.rbegin()->size_bytes();
    if (!slices.empty())
        slices.rbegin()->set_size_bytes(slices.rbegin()->size_bytes() - excess);
}

}  // namespace dnvme::model
