// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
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

    /// The log is complete after @p revision. Revisions are comparable within one @p store.
    void begin(std::string store, std::int64_t revision);
    /// Adds the events up to @p revision, and gives them their resume tokens.
    void add(std::vector<v1::ClusterEvent> events, std::int64_t revision = 0);
    /// Returns the sequence number at which a reader continues after the event with @p token, which
    /// may be from another node. Without a token, that of the oldest event. Errors: invalid,
    /// compacted (this log may lack events after it).
    Result<std::uint64_t> find(const std::string& token);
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
    struct Logged {
        v1::ClusterEvent event;
        std::int64_t revision = 0;
    };
    std::deque<Logged> events_ DNVME_GUARDED_BY(mutex_);
    std::string store_ DNVME_GUARDED_BY(mutex_);
    std::int64_t complete_after_ DNVME_GUARDED_BY(mutex_) = 0;
    std::int64_t revision_ DNVME_GUARDED_BY(mutex_) = 0;  ///< of the last add()
};

}  // namespace dnvme::daemon
