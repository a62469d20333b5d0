// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>

#include "agent/agent.h"
#include "monitors/device_watch.h"
#include "monitors/dm_watch.h"
#include "runtime/backoff.h"
#include "runtime/event_sources.h"

namespace dnvme::daemon {

/// Runs the agent after events of the kernel, when a poll finds a change, and again after a run
/// that did not settle. State thread only.
class RunTriggers {
  public:
    /// Events start no run until @p is_registered is set. All references must outlive this object.
    RunTriggers(StateThread& thread, Agent& agent, const std::atomic<bool>& is_registered);

    /// Subscribes to the events of udev and of the device mapper. Failures are logged.
    void watch_kernel(bool polls_stamps);
    /// Call this at the end of every run.
    void after_run(const Outcome& outcome);
    /// Call this with each new probe of the whole node.
    void follow_changes(const Observation& seen);
    /// Starts a full run in the next turn of the event loop.
    void reconcile_soon();

    /// Whether the last run had no failure, and is_in_owner_change() was true after it.
    [[nodiscard]] bool hosts_wait() const { return hosts_wait_; }

  private:
    void schedule(const Outcome& outcome);
    void devices_changed();
    void dm_changed();
    void poll_stamps();
    void poll_for_io();
    void poll_portals();

    Agent& agent_;
    const std::atomic<bool>& is_registered_;
    Backoff backoff_;
    Alarm retry_;
    Alarm next_poll_;
    Alarm next_portals_;
    Alarm next_stamps_;
    DeviceWatch devices_;
    DmWatch dm_;
    bool hosts_wait_ = false;
};

}  // namespace dnvme::daemon
