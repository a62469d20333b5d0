// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/mutex.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::daemon {

/// The most recent cluster events. A reader that falls more than kMost events behind misses some.
/// Thread-safe.
class EventLog {
  public:
    static constexpr std::size_t kMost = 1000;

    struct Part {
        std::vector<v1::ClusterEvent> events;
        std::uint64_t next = 0;  ///< the `from` value for the next read()
        bool over = false;       ///< the log is closed
    };

    void add(std::vector<v1::ClusterEvent> events);
    /// Ends the log and wakes all waiting readers.
    void close();
    /// Returns the events from sequence number @p from on. Waits up to @p timeout if there are
    /// none.
    Part read(std::uint64_t from, std::chrono::milliseconds timeout);

  private:
    Mutex mutex_;
    CondVar changed_;
    bool closed_ DNVME_GUARDED_BY(mutex_) = false;
    std::uint64_t first_ DNVME_GUARDED_BY(mutex_) = 0;  ///< sequence number of the oldest event
    std::deque<v1::ClusterEvent> events_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::daemon
