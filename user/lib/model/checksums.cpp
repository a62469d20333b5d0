// SPDX-License-Identifier: Apache-2.0
#include "model/checksums.h"

#include <algorithm>

#include <linux/dm-dnvme-member.h>

#include "base/uuid.h"
#include "model/layout.h"
#include "model/multi_active.h"

namespace dnvme::model {

namespace {

constexpr std::uint64_t kGroupMetadata = DNVME_MEMBER_EXTENT;
constexpr std::uint64_t kGroupData = kGroupMetadata * DNVME_MEMBER_GROUP_EXTENTS;

}  // namespace

bool awaits_checksums(const v1::Volume& volume) {
    return !is_multi_active(volume) && std::ranges::any_of(volume.legs(), [](const v1::Leg& leg) {
        return (!leg.has_checksums() || leg.checksums()) &&
               !std::ranges::all_of(leg.members(), &v1::LogicalDisk::checksums);
    });
}

/// The time of the first scrub depends on the uuid, so that the scrubs of volumes that were created
/// together do not coincide.
void schedule_default_scrubs(v1::Volume& volume, std::int64_t now_unix_s) {
    constexpr std::uint32_t kInterval = 30 * 24 * 3600;
    if (volume.scrub().interval_s() != 0)
        return;
    const auto advance =
        static_cast<std::int64_t>(std::hash<std::string>()(volume.uuid()) % (kInterval / 2));
    volume.mutable_scrub()->set_interval_s(kInterval);
    volume.mutable_scrub()->set_next_unix_s(now_unix_s + kInterval - advance);
}

std::uint64_t space_for(bool checksums, std::uint64_t data_bytes) {
    return data_bytes + (checksums ? divide_up(data_bytes, kGroupData) * kGroupMetadata : 0);
}

std::uint64_t room_bytes(const v1::LogicalDisk& member) {
    const std::uint64_t groups = divide_up(member.size_bytes(), kGroupData + kGroupMetadata);
    return member.size_bytes() - (member.checksums() ? groups * kGroupMetadata : 0);
}

std::uint64_t data_bytes(const v1::LogicalDisk& member) {
    return member.virtual_bytes() != 0 ? member.virtual_bytes() : room_bytes(member);
}

std::uint64_t position_of(const v1::LogicalDisk& member, std::uint64_t data_offset) {
    return space_for(member.checksums(), data_offset + 1) - 1;
}

std::uint64_t device_bytes(bool checksums, std::uint64_t data_bytes) {
    return checksums ? DNVME_MEMBER_WINDOWS_START + DNVME_MEMBER_WINDOWS * data_bytes : data_bytes;
}

bool has_windows(std::uint64_t device_bytes) {
    return device_bytes > DNVME_MEMBER_WINDOWS_START;
}

std::uint64_t data_in_device(std::uint64_t device_bytes) {
    return has_windows(device_bytes)
               ? (device_bytes - DNVME_MEMBER_WINDOWS_START) / DNVME_MEMBER_WINDOWS
               : device_bytes;
}

std::string lost_marker(const v1::Volume& volume) {
    std::string digits = derive_uuid(volume.legs(0).uuid(), "lost");
    std::erase(digits, '-');
    return digits;
}

}  // namespace dnvme::model
