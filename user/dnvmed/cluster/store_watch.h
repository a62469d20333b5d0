// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <thread>

#include "base/result.h"
#include "store/store.h"

namespace dnvme::daemon {

/// Reports every change in the store, including this daemon's own. The callbacks run in a dedicated
/// thread.
class StoreWatch {
  public:
    struct Listener {
        /// Records changed at @p revision. Every revision is reported, because a listener that
        /// wrote a later revision may not know the earlier ones. store::kNewest stands for all
        /// changes so far.
        std::function<void(std::int64_t revision)> records;
        /// Node statuses changed, most recently at @p revision. @p of_absent is true if a
        /// registration ended, or an offline marker was set or removed.
        std::function<void(std::int64_t revision, bool of_absent)> statuses;
    };

    StoreWatch(store::Store& store, Listener listener)
        : store_(store), listener_(std::move(listener)) {}
    StoreWatch(const StoreWatch&) = delete;
    StoreWatch& operator=(const StoreWatch&) = delete;
    ~StoreWatch();

    void start();

  private:
    void run();
    void follow();
    void report(const store::Changes& changes);
    void pause();

    store::Store& store_;
    const Listener listener_;
    std::atomic<bool> stop_ = false;
    std::thread thread_;
};

}  // namespace dnvme::daemon
