// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"

/// The slices of a member. They can be on several disks, which are all on one node. Pure.
namespace dnvme::model {

/// Stands for the disk of a slice that has no space yet. Only the last slice of a stale member can
/// be unallocated. No such disk is ever found, so the member counts as missing.
inline constexpr const char* kUnallocated = "unallocated";

/// An extent of a disk, in bytes.
struct DiskSlice {
    std::string disk_uuid;
    std::uint64_t offset = 0;
    std::uint64_t size = 0;

    bool operator==(const DiskSlice&) const = default;
};

/// Returns the slices in order. Their sizes add up to the member's size.
std::vector<DiskSlice> slices_of(const v1::LogicalDisk& member);
/// Returns the part of a slice that starts at @p offset of the member, or nullopt beyond its end.
std::optional<DiskSlice> locate(const v1::LogicalDisk& member, std::uint64_t offset);
/// Returns the uuid of each disk once, in the order of the slices.
std::vector<std::string> disks_of(const v1::LogicalDisk& member);
/// Returns the total size of the slices on one disk.
std::uint64_t bytes_on(const v1::LogicalDisk& member, const std::string& disk_uuid);

/// Whether @p test is true for the uuid of any disk of the member.
template <class Test>
bool any_disk(const v1::LogicalDisk& member, const Test& test) {
    return test(member.disk_uuid()) ||
           std::ranges::any_of(member.further_slices(), [&](const v1::Slice& slice) {
               return !slice.disk_uuid().empty() && test(slice.disk_uuid());
           });
}
template <class Test>
bool all_disks(const v1::LogicalDisk& member, const Test& test) {
    return !any_disk(member, [&](const std::string& uuid) { return !test(uuid); });
}
/// Whether the member has a slice on this disk.
bool is_on(const v1::LogicalDisk& member, const std::string& disk_uuid);
/// Whether @p disks, a set of uuids, contains all disks of the member.
bool is_within(const v1::LogicalDisk& member, const std::set<std::string>& disks);

/// Extends the member. @p slice is merged with the last slice if it follows that one directly.
void add_slice(v1::LogicalDisk& member, const DiskSlice& slice);
/// Truncates the member to @p bytes.
void cut_member(v1::LogicalDisk& member, std::uint64_t bytes);

}  // namespace dnvme::model
