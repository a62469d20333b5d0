// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <thread>

#include "base/mutex.h"

namespace dnvme::daemon {

/// Polls sys::Stalls in a dedicated thread, because the state thread may be blocked on the stalled
/// I/O.
class StallWatch {
  public:
    StallWatch() = default;
    StallWatch(const StallWatch&) = delete;
    StallWatch& operator=(const StallWatch&) = delete;
    /// Resets all delays that sys::Stalls has changed.
    ~StallWatch();

    void start();
    /// Watches the connections with this host NQN, from the next poll on. Any thread.
    void watch(std::string host_nqn);

  private:
    void run();
    /// Sleeps until the next poll. Returns false if the thread must exit.
    bool pause();
    std::string host_nqn();

    Mutex mutex_;
    CondVar stopping_;
    bool stops_ DNVME_GUARDED_BY(mutex_) = false;
    std::string host_nqn_ DNVME_GUARDED_BY(mutex_);
    std::thread thread_;
};

}  // namespace dnvme::daemon
