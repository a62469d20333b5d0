// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/event_sources.h"
#include "tasks/schedule.h"

namespace dnvme::daemon {

/// The loop in which the background work of one node takes its steps. It also issues the requests
/// that are due, which start tasks at set times and resume those that were interrupted. It keeps no
/// state that the records lack, so any node continues where another has stopped. State thread only.
class TaskRunner {
  public:
    /// Takes the steps that are due, without blocking. Returns the delay until the next call, or
    /// nullopt if there is nothing to do before the next wake().
    using Poller = std::function<std::optional<std::chrono::milliseconds>()>;
    /// Starts a request, and releases the sink when it has ended.
    using Submit = std::function<void(const Planner&, const std::shared_ptr<QueueSink>&)>;

    /// The least pause before a request is repeated.
    static constexpr std::chrono::seconds kRepeatPause{2};

    TaskRunner(StateThread& thread, std::function<Schedule()> schedule, Submit submit);

    /// Call this before the first wake().
    void add(Poller poller);
    /// Runs all pollers soon, because the records or the devices may have changed.
    void wake();

  private:
    using Clock = std::chrono::steady_clock;

    struct Entry {
        Poller poller;
        std::optional<Clock::time_point> due{};
    };
    struct Issued {
        std::weak_ptr<QueueSink> sink;
        Clock::time_point repeat_at;
    };

    void run();
    std::optional<std::chrono::milliseconds> issue_request();

    const std::function<Schedule()> schedule_;
    const Submit submit_;
    std::vector<Entry> pollers_;
    std::map<std::string, Issued> issued_;  ///< by the key in Schedule::due
    Alarm alarm_;
};

}  // namespace dnvme::daemon
