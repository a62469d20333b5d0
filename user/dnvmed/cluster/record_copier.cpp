// SPDX-License-Identifier: Apache-2.0
#include "cluster/record_copier.h"

#include <algorithm>

#include <absl/hash/hash.h>
#include <spdlog/spdlog.h>

#include "cluster/archive.h"
#include "recovery/record_copy.h"
#include "recovery/relevance.h"
#include "sys/os/thread_pool.h"

namespace dnvme::daemon {

namespace {

/// The shortest time between two updates, and the interval at which failed writes are repeated.
constexpr std::chrono::milliseconds kCopyPause{1000};
constexpr std::chrono::milliseconds kCopyRetry{60000};
/// The pause is at least this multiple of the time that an update has taken.
constexpr int kCopyShare = 20;
/// How long an update waits for its writes before it leaves them to the next one.
constexpr std::chrono::milliseconds kCopyWait{500};

std::size_t digest_of(const store::Backup& copy) {
    std::size_t digest = 0;
    for (const store::Entry& entry : copy.records) {
        digest = absl::HashOf(digest, entry.value);
    }
    return digest;
}

}  // namespace

RecordCopier::RecordCopier(const store::Catalog& catalog, std::string node)
    : catalog_(catalog),
      node_(std::move(node)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void RecordCopier::use(Disks disks) {
    const MutexLock lock(mutex_);
    std::erase_if(failures_, [&](const auto& failure) { return !disks.contains(failure.first); });
    disks_ = std::move(disks);
    wakeup_.notify();
}

std::map<std::string, std::string> RecordCopier::failures() const {
    const MutexLock lock(mutex_);
    return failures_;
}

void RecordCopier::run(const std::stop_token& stop) {
    Wakeup never;
    while (!stop.stop_requested()) {
        const auto began = std::chrono::steady_clock::now();
        const bool is_pending = update_copies();
        const auto took =
            std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
        never.wait(stop, std::clamp(kCopyShare * took, kCopyPause, 5 * kCopyPause));
        wakeup_.wait(stop, is_pending ? kCopyPause : kCopyRetry);
    }
    update_copies();  // the last changes before a shutdown
}

bool RecordCopier::collect(std::chrono::steady_clock::time_point deadline) {
    bool all = true;
    for (auto& [uuid, write] : writes_) {
        if (!write.result.valid()) {
            continue;
        }
        if (write.result.wait_until(deadline) != std::future_status::ready) {
            all = false;
            continue;
        }
        const Status written = write.result.get();
        const MutexLock lock(mutex_);
        if (written) {
            failures_.erase(uuid);
            continue;
        }
        write.digest = 0;
        if (failures_.insert_or_assign(uuid, written.error().message()).second) {
            spdlog::warn("cannot copy the records to disk {}: {}", uuid, written.error().message());
        }
    }
    return all;
}

bool RecordCopier::update_copies() {
    Disks disks;
    {
        const MutexLock lock(mutex_);
        disks = disks_;
    }
    std::set<std::string> uuids;
    for (const auto& [uuid, disk] : disks) {
        uuids.insert(uuid);
    }
    const bool is_held_back = !collect(std::chrono::steady_clock::now());
    std::erase_if(writes_, [&](const auto& write) {
        return !uuids.contains(write.first) && !write.second.result.valid();
    });
    if (disks.empty() && writes_.empty()) {
        return false;
    }
    const auto by_disk = catalog_.list({.nodes = {node_}}).and_then([&](const auto& records) {
        return recovery::records_by_disk(records, uuids);
    });
    for (const auto& [uuid, disk] : by_disk ? disks : Disks()) {
        auto copy = store::take_backup(by_disk->at(uuid), backup_time());
        Write& write = writes_[uuid];
        if (copy && !write.result.valid() && write.digest != digest_of(*copy)) {
            write.digest = digest_of(*copy);
            write.result = sys::run_in_pool([disk = disk, records = *std::move(copy)] {
                return recovery::write_copy(*disk, records);
            });
        }
    }
    return !collect(std::chrono::steady_clock::now() + kCopyWait) || is_held_back;
}

}  // namespace dnvme::daemon
