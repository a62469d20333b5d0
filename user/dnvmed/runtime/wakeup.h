// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <utility>

namespace dnvme::daemon {

/// Wakes one thread that has work to do. A wakeup that arrives early is not lost. Any thread.
class Wakeup {
  public:
    void notify() {
        const std::scoped_lock lock(mutex_);
        is_pending_ = true;
        changed_.notify_all();
    }

    /// Returns after notify(), after @p timeout, or when @p stop is requested.
    void wait(const std::stop_token& stop, std::chrono::milliseconds timeout) {
        std::unique_lock lock(mutex_);
        changed_.wait_for(lock, stop, timeout,
                          [this] { return std::exchange(is_pending_, false); });
    }

  private:
    std::mutex mutex_;
    std::condition_variable_any changed_;
    bool is_pending_ = false;
};

}  // namespace dnvme::daemon
