// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <list>
#include <memory>

#include "operations/runner.h"
#include "runtime/event_sources.h"

namespace dnvme::daemon {

/// The requests that are waiting for other nodes. State thread only.
class Waiting {
  public:
    using BeforeEnd = std::function<void()>;

    /// @p timeout limits the wait for online nodes. @p before_end runs before a request ends. It
    /// can publish the status, because the client may query another node next.
    Waiting(Operations& operations, StateThread& thread, std::chrono::milliseconds timeout,
            BeforeEnd before_end)
        : operations_(operations),
          timeout_(timeout),
          before_end_(std::move(before_end)),
          alarm_(thread) {}

    void add(Pending pending, std::shared_ptr<QueueSink> sink);
    /// Call this when a node status has changed at @p revision.
    void poll(std::int64_t revision = store::kNewest);
    /// Ends all waiting requests with an error. Their changes stay recorded.
    void give_up();
    [[nodiscard]] bool is_empty() const { return requests_.empty(); }
    /// Whether a request can end through a change of the records alone. See Intent::is_recorded.
    [[nodiscard]] bool follows_records() const {
        return std::ranges::any_of(
            requests_, [](const Request& one) { return bool(one.pending.intent.is_recorded); });
    }

  private:
    using Clock = std::chrono::steady_clock;
    struct Request {
        Pending pending;
        std::shared_ptr<QueueSink> sink;
        Clock::time_point until;
    };

    bool finish(Request& request, const store::Loaded* recent);

    Operations& operations_;
    const std::chrono::milliseconds timeout_;
    const BeforeEnd before_end_;
    std::list<Request> requests_;
    Alarm alarm_;
};

}  // namespace dnvme::daemon
