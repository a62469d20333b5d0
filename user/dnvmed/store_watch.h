// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <thread>

#include "base/result.h"
#include "store/store.h"

namespace dnvme::daemon {

/// Tells of every change in the store, by whomever, in a thread of its own.
class StoreWatch {
  public:
    struct Listener {
        /// Records changed at this revision. Each one is told: who knows a later one, as he has
        /// written it, may not know those before. store::kNewest stands for all up to now.
        std::function<void(std::int64_t revision)> records;
        /// What daemons say of themselves changed, last at this revision. @p of_absent: among them
        /// is that one is gone, is noted as absent, or not any more.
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
    void tell(const store::Changes& changes);
    void pause();

    store::Store& store_;
    const Listener listener_;
    std::atomic<bool> stop_ = false;
    std::thread thread_;
};

}  // namespace dnvme::daemon
