// SPDX-License-Identifier: Apache-2.0
#include "healing/recorder.h"

#include <google/protobuf/util/message_differencer.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "model/disk_damage.h"
#include "model/find_uuid.h"

namespace dnvme::daemon {

namespace {

/// The least time between two saves. A failing disk can cause thousands of repairs in that time.
constexpr std::chrono::seconds kDamageSavePause{2};

}  // namespace

void DamageInbox::add(const DamageReport& report) {
    if (report.is_empty()) {
        return;
    }
    const MutexLock lock(mutex_);
    if (const auto [known, is_new] = reports_.try_emplace(report.leg_uuid, report); !is_new) {
        known->second.add(report);
    }
    wakeup_.notify();
}

std::map<std::string, DamageReport> DamageInbox::take() {
    const MutexLock lock(mutex_);
    return std::exchange(reports_, {});
}

void DamageInbox::put_back(DamageReport report) {
    const MutexLock lock(mutex_);
    DamageReport& later = reports_[report.leg_uuid];
    report.add(later);
    later = std::move(report);
    wakeup_.notify();
}

Status save_damage(store::Store& store, const DamageReport& report) {
    const auto loaded = store::load(store, {.names = {report.volume_uuid}});
    if (!loaded) {
        return pass(loaded.error());
    }
    const v1::Volume* recorded = model::find_uuid(loaded->cluster.volumes, report.volume_uuid);
    if (recorded == nullptr) {
        return {};
    }
    v1::Volume volume = *recorded;
    const auto on_disks = apply_damage(report, volume, unix_now());
    if (google::protobuf::util::MessageDifferencer::Equals(volume, *recorded)) {
        return {};
    }
    store::Change change(*loaded);
    for (const auto& [uuid, blocks] : on_disks) {
        if (const v1::Disk* found = model::find_uuid(loaded->cluster.disks, uuid)) {
            v1::Disk disk = *found;
            model::count_damage(disk, blocks, unix_now());
            change.put(disk);
            spdlog::warn("volume {}: disk {} had {} damaged block(s)", volume.name(), disk.name(),
                         blocks);
        }
    }
    return change.put(volume).commit(store);
}

void DamageRecorder::run(const std::stop_token& stop) {
    Wakeup never;
    while (!stop.stop_requested()) {
        for (auto& [leg, report] : inbox_->take()) {
            if (const Status saved = save_damage(store_, report); !saved) {
                spdlog::info("leg {}: the damage is not recorded yet: {}", leg,
                             saved.error().message());
                inbox_->put_back(std::move(report));
            }
        }
        never.wait(stop, kDamageSavePause);
        inbox_->wakeup().wait(stop, std::chrono::hours(1));
    }
}

}  // namespace dnvme::daemon
