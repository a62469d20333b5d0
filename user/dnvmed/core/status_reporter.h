// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "agent/agent.h"
#include "cluster/registration.h"
#include "cluster/store_health.h"
#include "monitors/heartbeat_monitor.h"
#include "runtime/event_sources.h"

namespace dnvme::daemon {

/// Decides when this node probes itself and publishes its status. State thread only.
class StatusReporter {
  public:
    /// All of these must outlive the reporter.
    struct Sources {
        Agent& agent;
        sys::Kernel& kernel;
        Registration& registration;
        StoreHealth& health;
        const HeartbeatMonitor& heartbeats;
        const std::optional<store::Loaded>& records;  ///< the newest ones of this node
        /// Adds the findings of the other parts of the daemon to a status.
        std::function<void(const Observation& seen, v1::NodeStatus& status)> complete;
        /// Receives the result of each probe that the reporter has started, and its start time.
        std::function<void(Observation seen, std::chrono::steady_clock::time_point begin)> probed;
    };

    StatusReporter(StateThread& thread, Sources sources)
        : from_(std::move(sources)),
          next_report_(thread, SD_EVENT_PRIORITY_IDLE),
          next_changes_(thread, SD_EVENT_PRIORITY_IDLE),
          next_listen_(thread) {}

    /// Schedules the report after a run of the agent. @p hosts_wait: an owner change is running.
    void report_on(const Outcome& outcome, bool hosts_wait);
    /// Notes a change that needed no run. Its writer may be waiting for the next status.
    void note_change(Relevance relevance) { awaited_ = std::max(awaited_, relevance); }
    /// Keeps an earlier deadline, so that consecutive runs cannot postpone the report indefinitely.
    void report_in(std::chrono::milliseconds delay);
    /// Publishes at once if other nodes lack the result of a run, or if the last report
    /// says that a volume is waiting.
    void flush();
    /// Updates only the list of silent nodes. A failover may be waiting for it, and a full probe is
    /// slow.
    void listen();

  private:
    void report();
    void report_changes();
    void report_later();
    void report(const Observation& seen, const std::set<std::string>* observed);
    void publish(v1::NodeStatus status, bool is_awaited = false);
    void report_revision(std::int64_t revision);

    const Sources from_;
    Alarm next_report_;
    Alarm next_changes_;
    Alarm next_listen_;
    std::chrono::steady_clock::time_point report_at_;    ///< deadline of next_report_, if set
    std::chrono::steady_clock::time_point reported_at_;  ///< time of the last report
    v1::NodeStatus reported_;                            ///< the last published status
    /// The highest relevance of the changes since the last report.
    Relevance awaited_ = Relevance::none;
    std::chrono::milliseconds poll_took_{0};
    bool poll_failed_ = false;  ///< the last probe for a report failed
};

}  // namespace dnvme::daemon
