// SPDX-License-Identifier: Apache-2.0
#include "core/daemon.h"
#include "model/find_uuid.h"
#include "recovery/scan.h"
#include "sys/os/thread_pool.h"

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kScanTimeout{60};

}  // namespace

void Daemon::copy_records() {
    RecordCopier::Disks disks;
    for (const sys::BlockDevice& device : agent_.disks().usable) {
        const v1::Disk* disk = model::find_uuid(agent_.records().cluster.disks, device.label_uuid);
        if (config_.copies_records && disk != nullptr && disk->node() == node()) {
            disks[device.label_uuid] = kernel_->disks().raw(device);
        }
    }
    copier_.use(std::move(disks));
}

Result<std::vector<v1::DiskScan>> Daemon::scan_disks() {
    using Found = std::vector<std::pair<sys::BlockDevice, std::shared_ptr<sys::RawDisk>>>;
    const auto found = thread_.ask<Found>([this] {
        return kernel_->disks().labelled().map([this](const auto& devices) {
            Found all;
            for (const sys::BlockDevice& device : devices) {
                all.emplace_back(device, kernel_->disks().raw(device));
            }
            return all;
        });
    });
    if (!found) {
        return pass(found.error());
    }
    std::vector<std::future<v1::DiskScan>> reads;
    for (const auto& disk : *found) {
        reads.push_back(
            sys::run_in_pool([disk] { return recovery::scan_disk(disk.first, *disk.second); }));
    }
    const auto deadline = std::chrono::steady_clock::now() + kScanTimeout;
    std::vector<v1::DiskScan> scans;
    for (auto [device, disk] : *found) {
        std::future<v1::DiskScan>& read = reads[scans.size()];
        device.fault_reason = "it does not answer";
        scans.push_back(read.wait_until(deadline) == std::future_status::ready
                            ? read.get()
                            : recovery::scan_disk(device, *disk));
    }
    return scans;
}

}  // namespace dnvme::daemon
