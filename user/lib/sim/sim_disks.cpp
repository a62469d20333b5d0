// SPDX-License-Identifier: Apache-2.0
#include "sim/sim_disks.h"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>

#include "plan/state/references.h"
#include "sim/sim_raw_disk.h"
#include "sys/dm/dm_refs.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

constexpr std::uint64_t kTiB = 1ULL << 40;

BlockDevice make_disk(std::string path, std::uint64_t size_bytes) {
    BlockDevice disk;
    disk.path = std::move(path);
    disk.size_bytes = size_bytes;
    return disk;
}

}  // namespace

bool holds(const plan::DmDevice& device, const std::string& reference) {
    return std::any_of(device.table.begin(), device.table.end(), [&](const auto& target) {
        const auto references = references_in(target.params);
        return std::find(references.begin(), references.end(), reference) != references.end();
    });
}

SimDisks::SimDisks(const plan::KernelState& kernel) : kernel_(kernel) {
    for (int number = 0; number < 8; ++number)
        add(make_disk(fmt::format("/dev/sim{}", number), kTiB));
    // The disks of Documentation/admin-guide/getting-started.md.
    add(make_disk("/dev/disk/by-id/nvme-A", kTiB));
    add(make_disk("/dev/disk/by-id/nvme-B", kTiB));
    add(make_disk("/dev/sim8", 32 * kTiB));
    BlockDevice large = make_disk("/dev/sim4k", kTiB);
    large.sector_bytes = 4096;
    add(large);
    BlockDevice used = make_disk("/dev/simused", kTiB);
    used.in_use = "mounted on /srv";
    used.signature = "xfs";
    add(used);
    BlockDevice ext4 = make_disk("/dev/simext4", kTiB);
    ext4.signature = "ext4";
    add(ext4);
    // The source of the import in Documentation/admin-guide/import.md.
    add(make_disk("/dev/disk/by-id/ata-OLD", kTiB / 16));
}

void SimDisks::add(BlockDevice disk) {
    present_[disk.path] = true;
    disks_[disk.path] = std::move(disk);
}

std::string SimDisks::user_of(const BlockDevice& disk) const {
    if (!disk.in_use.empty() || disk.label_uuid.empty())
        return disk.in_use;
    for (const auto& [uuid, device] : kernel_.dm) {
        if (holds(device, plan::disk_reference(disk.label_uuid)))
            return "held by " + device.name;
    }
    return "";
}

Result<BlockDevice> SimDisks::inspect(const std::string& path) {
    const auto found = disks_.find(path);
    if (found == disks_.end() || !present_.at(path))
        return refused(ENOENT, "disk " + path);
    BlockDevice disk = found->second;
    disk.in_use = user_of(disk);
    return disk;
}

Result<std::function<Status()>> SimDisks::prepare_discard(const BlockDevice& disk,
                                                          std::uint64_t /*offset*/,
                                                          std::uint64_t length) {
    discarded_[disk.path] += length;
    return [] { return Status(); };
}

Result<ForeignDevice> SimDisks::find_foreign(const v1::ForeignSource& source) {
    return inspect(source.device()).map([](const BlockDevice& disk) {
        return ForeignDevice{.path = disk.path,
                             .size_bytes = disk.size_bytes,
                             .sector_bytes = disk.sector_bytes,
                             .wwid = disk.path};
    });
}

Result<ForeignDevice> SimDisks::inspect_namespace(const v1::ForeignSource& /*source*/,
                                                  const std::string& host_nqn) {
    return refused(ECONNREFUSED, "connect as " + host_nqn);
}

Result<std::vector<BlockDevice>> SimDisks::labelled() {
    std::vector<BlockDevice> found;
    for (const auto& [path, disk] : disks_) {
        if (disk.label_uuid.empty() || !present_.at(path))
            continue;
        found.emplace_back(disk).in_use.clear();
    }
    return found;
}

Result<BlockDevice*> SimDisks::free_disk(const std::string& path) {
    const Result<BlockDevice> disk = inspect(path);
    if (!disk)
        return pass(disk.error());
    if (!disk->in_use.empty())
        return refused(EBUSY, fmt::format("disk {} is {}", path, disk->in_use));
    return &disks_.at(path);
}

Status SimDisks::write_label(const std::string& path, const std::string& disk_uuid,
                             const std::string& cluster_uuid) {
    const Result<BlockDevice*> disk = free_disk(path);
    if (!disk)
        return pass(disk.error(), "write label");
    (*disk)->label_uuid = disk_uuid;
    (*disk)->label_cluster = cluster_uuid;
    (*disk)->signature.clear();
    return {};
}

Status SimDisks::clear_label(const std::string& path, const std::string& disk_uuid) {
    const Result<BlockDevice*> disk = free_disk(path);
    if (!disk)
        return pass(disk.error(), "clear label");
    if ((*disk)->label_uuid.empty())
        return {};
    if ((*disk)->label_uuid != disk_uuid) {
        return fail(Code::precondition, fmt::format("clear label: {} is disk {}, not disk {}", path,
                                                    (*disk)->label_uuid, disk_uuid));
    }
    contents_.erase(disk_uuid);
    (*disk)->label_uuid.clear();
    (*disk)->label_cluster.clear();
    return {};
}

std::shared_ptr<RawDisk> SimDisks::raw(const BlockDevice& disk) {
    std::shared_ptr<RawDisk>& content = contents_[disk.label_uuid];
    if (!content)
        content = std::make_shared<SimRawDisk>();
    return content;
}

std::uint64_t SimDisks::size_of(const std::string& reference) const {
    for (const std::string& path : uuids_in(reference, "dev"))
        return disks_.contains(path) && present_.at(path) ? disks_.at(path).size_bytes : 0;
    for (const auto& [path, disk] : disks_) {
        if (present_.at(path) && plan::disk_reference(disk.label_uuid) == reference)
            return disk.size_bytes;
    }
    return 0;
}

}  // namespace dnvme::sys
