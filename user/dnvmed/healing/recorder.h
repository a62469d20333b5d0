// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "base/mutex.h"
#include "healing/damage.h"
#include "runtime/wakeup.h"
#include "store/records.h"

namespace dnvme::daemon {

/// The reports that are not in the store yet. Work that may outlive the daemon holds it through a
/// shared pointer. Thread-safe.
class DamageInbox {
  public:
    void add(const DamageReport& report);
    /// Removes and returns all reports, by the uuid of their leg.
    std::map<std::string, DamageReport> take();
    /// Returns a report from take() that could not be saved.
    void put_back(DamageReport report);
    Wakeup& wakeup() { return wakeup_; }

  private:
    Mutex mutex_;
    std::map<std::string, DamageReport> reports_ DNVME_GUARDED_BY(mutex_);
    Wakeup wakeup_;
};

/// Saves @p report in the records of its volume and disks. Errors: those of the store.
Status save_damage(store::Store& store, const DamageReport& report);

/// Saves the reports on its own thread, so that no repair waits for the store.
class DamageRecorder {
  public:
    DamageRecorder(store::Store& store, std::shared_ptr<DamageInbox> inbox)
        : store_(store), inbox_(std::move(inbox)) {}

    void start() {
        thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
    }

  private:
    void run(const std::stop_token& stop);

    store::Store& store_;
    const std::shared_ptr<DamageInbox> inbox_;
    std::jthread thread_;
};

}  // namespace dnvme::daemon
