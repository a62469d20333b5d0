// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::daemon {

/// For a client, unavailable is the daemon itself. That what the daemon needs cannot be reached is
/// a conflict: to be tried again.
Error for_client(Error error);

/// What has come since somebody was told last; never empty.
using Burst = std::vector<v1::Event>;

/// Who is told how far an operation is. False: it does not listen any more.
using Listener = std::function<bool(const Burst& burst)>;

/// Where an operation says how far it is.
class EventSink {
  public:
    virtual ~EventSink() = default;
    virtual void push(v1::Event event) = 0;
};

/// From the state thread to the thread that serves one client. Unbounded, so that a client that
/// reads slowly or has gone holds up nobody; an operation has at most a few thousand steps.
/// Thread-safe.
class EventQueue {
  public:
    /// Who watches an operation sees no more than four pictures a second, while each message costs
    /// both ends more than many a step.
    static constexpr std::chrono::milliseconds kPeriod{250};

    void push(v1::Event event);
    /// The first result counts.
    void finish(Status result);
    /// Waits for events, and gives all that have come: once in a period, but the last ones at once.
    /// Nothing when the operation has finished.
    std::optional<Burst> take();
    /// Valid once take() returned nothing.
    Status result();

  private:
    Mutex mutex_;
    CondVar changed_;
    Burst events_ DNVME_GUARDED_BY(mutex_);
    std::chrono::steady_clock::time_point next_ DNVME_GUARDED_BY(mutex_);
    std::optional<Status> result_ DNVME_GUARDED_BY(mutex_);
};

/// The state thread's end of a queue. Finishes it when it goes, so that a client is never left
/// waiting for an operation that was dropped.
class QueueSink : public EventSink {
  public:
    explicit QueueSink(std::shared_ptr<EventQueue> queue) : queue_(std::move(queue)) {}
    QueueSink(const QueueSink&) = delete;
    QueueSink& operator=(const QueueSink&) = delete;
    ~QueueSink() override;

    void push(v1::Event event) override { queue_->push(std::move(event)); }
    void finish(Status result) { queue_->finish(std::move(result).map_error(for_client)); }

  private:
    std::shared_ptr<EventQueue> queue_;
};

}  // namespace dnvme::daemon
