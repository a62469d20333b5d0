// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "dnvme/v1/records.pb.h"

/// The sizes and addresses of members with checksums. Documentation/internals/member-format.md
/// describes their format. All sizes are in bytes, and sizes of members are multiples of 1 MiB.
/// Pure.
namespace dnvme::model {

/// Whether the members of the volume have checksums, or their conversion has begun.
inline bool has_checksums(const v1::Volume& volume) {
    return !volume.legs().empty() && volume.legs(0).checksums();
}

/// Whether the volume has a member without checksums, although the user has not declined them.
bool awaits_checksums(const v1::Volume& volume);
/// Schedules a scrub every 30 days, unless the volume has a schedule.
void schedule_default_scrubs(v1::Volume& volume, std::int64_t now_unix_s);

/// The disk space that a member needs to hold @p data_bytes.
std::uint64_t space_for(bool checksums, std::uint64_t data_bytes);
/// The data for which the slices of @p member have room.
std::uint64_t room_bytes(const v1::LogicalDisk& member);
/// The size of the data of @p member, as the array sees it. All members of a leg have the same.
std::uint64_t data_bytes(const v1::LogicalDisk& member);
/// The position of a byte of data in the concatenated slices of @p member. For a sparse member,
/// @p data_offset must be in its first extent, or be a place that the member has reported.
std::uint64_t position_of(const v1::LogicalDisk& member, std::uint64_t data_offset);

/// The size of the block device of a member. With checksums, it includes the windows.
std::uint64_t device_bytes(bool checksums, std::uint64_t data_bytes);
/// Whether a device of this size is a member with checksums.
bool has_windows(std::uint64_t device_bytes);
/// Inverse of device_bytes().
std::uint64_t data_in_device(std::uint64_t device_bytes);

/// The 32 hexadecimal digits that mark a lost sector in the pools of @p volume. Hosts cannot know
/// them. Precondition: the volume has legs.
std::string lost_marker(const v1::Volume& volume);

}  // namespace dnvme::model
