// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>

#include <libudev.h>

#include "runtime/event_sources.h"

namespace dnvme::daemon {

/// Runs a task shortly after block devices or NVMe controllers were added, changed or removed. It
/// listens to kernel uevents, so udevd is not required. If udevd runs, the task also runs after
/// udevd has created the links. Bursts of events are coalesced. State thread only.
class DeviceWatch {
  public:
    DeviceWatch(StateThread& thread, StateThread::Task task);

    /// Starts listening. If this fails, returning paths are detected only at the next run of the
    /// agent. Errors: internal.
    Status start();
    /// While @p hosts_wait is true, the task runs immediately after an event.
    void hurry(bool hosts_wait) { hosts_wait_ = hosts_wait; }

  private:
    struct Unref {
        void operator()(udev* context) const { udev_unref(context); }
        void operator()(udev_monitor* monitor) const { udev_monitor_unref(monitor); }
        void operator()(udev_device* device) const { udev_device_unref(device); }
    };
    /// A source of uevents.
    struct Source {
        const char* name;  ///< netlink source name for libudev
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

/// Whether the device @p name could be a path of a head, or lead to one. Heads are excluded,
/// because the agent causes their changes. Pure.
bool may_be_a_path(std::string_view name);

}  // namespace dnvme::daemon
