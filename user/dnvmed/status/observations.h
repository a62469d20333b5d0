// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "agent/agent.h"
#include "base/mutex.h"
#include "runtime/event_sources.h"

namespace dnvme::daemon {

/// Passes observations from the state thread to the threads that answer queries, so that queries
/// do not queue up in front of a decision for which I/O is held.
///
/// All waiting queries share one probe. It has the lowest priority on the state thread, and is
/// followed by a pause as long as itself.
class Observations {
  public:
    using Clock = std::chrono::steady_clock;
    using Shared = std::shared_ptr<const Observation>;

    /// Both functions run on the state thread.
    struct Source {
        /// Gets the newest revision that a query has read, or 0 if none could read the store.
        std::function<Result<Observation>(std::int64_t revision)> observe;
        /// Whether hosts are waiting for the next step of an owner change on this node.
        std::function<bool()> is_changing_owner;
    };

    struct Latest {
        Shared seen;  ///< null before the first observation
        std::int64_t published_unix_ms = 0;
    };

    Observations(StateThread& thread, Source source)
        : thread_(thread), source_(std::move(source)), alarm_(thread, SD_EVENT_PRIORITY_IDLE + 1) {}

    /// Never waits for the state thread, and gives it no work. Any thread.
    [[nodiscard]] Latest latest() const;
    /// Waits for an observation that began after this call and is at least as new as @p revision,
    /// which may be 0. Errors: those of Source::observe, and stopping(). Any thread except the
    /// state thread.
    Result<Shared> refresh(std::int64_t revision);
    /// The number of threads in refresh(). Any thread.
    [[nodiscard]] std::size_t waiting() const;

    /// Publishes an observation that the daemon made for its own purposes. Without @p began, it
    /// does not end a refresh(). State thread only.
    void publish(Shared seen, Clock::time_point began = {});
    /// Probes now if queries have waited for seconds. Call this after a run of the agent, because
    /// consecutive runs leave no idle time. State thread only.
    void probe_if_overdue();
    /// Makes present and future calls of refresh() fail. Any thread.
    void close();

  private:
    struct Failure {
        Error error;
        Clock::time_point began;
    };

    void schedule(Clock::time_point at);
    [[nodiscard]] std::optional<Clock::time_point> requested_at() const;
    void probe();

    StateThread& thread_;
    const Source source_;
    Alarm alarm_;
    Clock::time_point paused_until_;  ///< state thread only

    mutable Mutex mutex_;
    CondVar changed_;
    Latest latest_ DNVME_GUARDED_BY(mutex_);
    Clock::time_point began_ DNVME_GUARDED_BY(mutex_);  ///< latest_ is not older than this
    std::optional<Failure> failure_ DNVME_GUARDED_BY(mutex_);
    /// Set from the request for a probe until that probe begins.
    std::optional<Clock::time_point> requested_at_ DNVME_GUARDED_BY(mutex_);
    std::int64_t wanted_revision_ DNVME_GUARDED_BY(mutex_) = 0;
    std::size_t waiting_ DNVME_GUARDED_BY(mutex_) = 0;
    bool is_closed_ DNVME_GUARDED_BY(mutex_) = false;
};

}  // namespace dnvme::daemon
