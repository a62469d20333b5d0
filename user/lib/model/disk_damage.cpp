// SPDX-License-Identifier: Apache-2.0
#include "model/disk_damage.h"

namespace dnvme::model {

void count_damage(v1::Disk& disk, std::uint64_t blocks, std::int64_t now_unix_s) {
    constexpr std::int64_t kMinute = 60;
    if (now_unix_s - disk.damaged_unix_s() > kRecentDamageSeconds) {
        disk.clear_recent_damaged_blocks();
        disk.clear_recent_damaged_minutes();
    }
    if (now_unix_s / kMinute != disk.damaged_unix_s() / kMinute)
        disk.set_recent_damaged_minutes(disk.recent_damaged_minutes() + 1);
    disk.set_recent_damaged_blocks(disk.recent_damaged_blocks() + blocks);
    disk.set_damaged_blocks(disk.damaged_blocks() + blocks);
    disk.set_damaged_unix_s(now_unix_s);
    if (disk.recent_damaged_blocks() >= kFailingBlocks ||
        disk.recent_damaged_minutes() >= kFailingMinutes)
        disk.set_failing(true);
}

void clear_damage(v1::Disk& disk) {
    disk.clear_damaged_blocks();
    disk.clear_damaged_unix_s();
    disk.clear_recent_damaged_blocks();
    disk.clear_recent_damaged_minutes();
    disk.clear_failing();
}

std::set<std::string> failing_disks(const Cluster& cluster) {
    std::set<std::string> names;
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.failing())
            names.insert(name);
    }
    return names;
}

}  // namespace dnvme::model
