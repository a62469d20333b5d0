// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "runtime/event_sources.h"
#include "sys/dm/dm_events.h"

namespace dnvme::daemon {

/// Runs a task shortly after a device-mapper event. Bursts of events are coalesced. State thread
/// only.
class DmWatch {
  public:
    DmWatch(StateThread& thread, StateThread::Task task)
        : task_(std::move(task)), watch_(thread), settle_(thread) {}

    /// Starts listening. Errors: unavailable, internal.
    Status start();

  private:
    void handle_events();

    StateThread::Task task_;
    std::optional<sys::DmEvents> events_;
    FdWatch watch_;
    Alarm settle_;
};

}  // namespace dnvme::daemon
