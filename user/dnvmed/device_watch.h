// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>

#include <libudev.h>

#include "event_sources.h"

namespace dnvme::daemon {

/// Runs a task some time after block devices or NVMe controllers came, changed or went, by what the
/// kernel itself says: there need be no udevd. If there is one, also when that has made their
/// links. Many within a short time count as one. State thread only.
class DeviceWatch {
  public:
    DeviceWatch(StateThread& thread, StateThread::Task task);

    /// Errors: internal. Without it paths that come back are taken with the next change.
    Status start();
    /// While hosts wait for a device, the task follows an event at once.
    void hurry(bool hosts_wait) { hosts_wait_ = hosts_wait; }

  private:
    struct Unref {
        void operator()(udev* context) const { udev_unref(context); }
        void operator()(udev_monitor* monitor) const { udev_monitor_unref(monitor); }
        void operator()(udev_device* device) const { udev_device_unref(device); }
    };
    /// Of events.
    struct Source {
        const char* name;  ///< for libudev
        std::unique_ptr<udev_monitor, Unref> monitor{};
        FdWatch watch;
    };

    Status listen(Source& source);
    void drain(const Source& source);

    StateThread::Task task_;
    std::unique_ptr<udev, Unref> context_;
    Source kernel_;
    Source udevd_;
    Alarm settle_;
    bool hosts_wait_ = false;
};

/// Whether something of this name may be, or be on the way to, a path of a head: not a head itself,
/// whose changes its agent causes. Pure.
bool may_be_a_path(std::string_view name);

}  // namespace dnvme::daemon
