// SPDX-License-Identifier: Apache-2.0
#include "recovery/scan.h"

#include "model/checksums.h"
#include "model/redundancy.h"
#include "recovery/record_copy.h"
#include "store/codec.h"
#include "sys/dm/raid_superblock.h"

namespace dnvme::recovery {

namespace {

std::vector<std::uint64_t> raid_member_offsets(const store::Backup& copy,
                                               const std::string& disk_uuid) {
    std::vector<std::uint64_t> offsets;
    for (const store::Entry& entry : copy.records) {
        const v1::Record record = store::decode(entry).value_or(v1::Record());
        for (const v1::Leg& leg : record.leg_set().legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                if (model::has_raid(record.leg_set().redundancy()) &&
                    member.disk_uuid() == disk_uuid) {
                    offsets.push_back(member.offset_bytes() + model::position_of(member, 0));
                }
            }
        }
    }
    return offsets;
}

/// A member whose superblock cannot be read gets no entry, and so counts as missing.
Status read_into(v1::DiskScan& scan, sys::RawDisk& disk) {
    auto slot = read_copy(disk);
    const auto copy = slot.and_then(decode_copy);
    if (!copy) {
        return pass(copy.error());
    }
    scan.set_copy(*std::move(slot));
    for (const std::uint64_t offset : raid_member_offsets(*copy, scan.disk_uuid())) {
        if (const auto block = disk.read(offset, sys::kRaidSuperblockBytes)) {
            const sys::RaidHistory history = sys::history_in(*block);
            v1::DiskScan::Superblock& superblock = *scan.add_superblocks();
            superblock.set_offset_bytes(offset);
            superblock.set_events(history.events);
            superblock.set_failed(history.failed);
        }
    }
    return {};
}

}  // namespace

v1::DiskScan scan_disk(const sys::BlockDevice& device, sys::RawDisk& disk) {
    v1::DiskScan scan;
    scan.set_disk_uuid(device.label_uuid);
    scan.set_cluster_uuid(device.label_cluster);
    scan.set_path(device.path);
    if (!device.fault_reason.empty()) {
        scan.set_failure(device.fault_reason);
    } else if (const Status read = read_into(scan, disk); !read) {
        scan.set_failure(read.error().message());
    }
    return scan;
}

}  // namespace dnvme::recovery
