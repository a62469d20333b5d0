// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <list>
#include <memory>

#include "event_sources.h"
#include "operations/runner.h"

namespace dnvme::daemon {

/// Requests that wait for other nodes. State thread only.
class Waiting {
  public:
    using BeforeEnd = std::function<void(const std::optional<Observation>& seen)>;

    /// @p patience: how long nodes that are online may take. @p before_end is called before a
    /// request ends, with what was seen just now: whoever made it may ask another node next.
    Waiting(Operations& operations, StateThread& thread, std::chrono::milliseconds patience,
            BeforeEnd before_end)
        : operations_(operations),
          patience_(patience),
          before_end_(std::move(before_end)),
          alarm_(thread) {}

    void add(Pending pending, std::shared_ptr<QueueSink> sink);
    /// To be called when some status has changed; with the records as of then, or they are read.
    void look(const store::Loaded* recent = nullptr);
    /// Tells all that nobody waits here any more. What they asked for stays recorded.
    void give_up();
    [[nodiscard]] bool is_empty() const { return requests_.empty(); }

  private:
    using Clock = std::chrono::steady_clock;
    struct Request {
        Pending pending;
        std::shared_ptr<QueueSink> sink;
        Clock::time_point until;
    };

    bool finish(Request& request, const store::Loaded* recent);

    Operations& operations_;
    const std::chrono::milliseconds patience_;
    const BeforeEnd before_end_;
    std::list<Request> requests_;
    Alarm alarm_;
};

}  // namespace dnvme::daemon
