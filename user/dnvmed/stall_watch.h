// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <thread>

#include "base/mutex.h"

namespace dnvme::daemon {

/// Has sys::Stalls look, in a thread of its own: the state thread may wait for the very I/O that
/// stalls.
class StallWatch {
  public:
    StallWatch() = default;
    StallWatch(const StallWatch&) = delete;
    StallWatch& operator=(const StallWatch&) = delete;
    /// Sets all delays back.
    ~StallWatch();

    void start();
    /// The connections of this host NQN, from the next look on. Any thread.
    void watch(std::string host_nqn);

  private:
    void run();
    /// Until the next look. Returns false if there is none to come.
    bool pause();
    std::string host_nqn();

    Mutex mutex_;
    CondVar stopping_;
    bool stops_ DNVME_GUARDED_BY(mutex_) = false;
    std::string host_nqn_ DNVME_GUARDED_BY(mutex_);
    std::thread thread_;
};

}  // namespace dnvme::daemon
