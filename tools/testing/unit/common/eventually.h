// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace dnvme {

/// Between two looks at what a test waits for.
inline constexpr std::chrono::milliseconds kTestPoll{20};
/// Generous also for an emulated guest.
inline constexpr std::chrono::seconds kTestTimeout{300};

/// Waits for it. False: it did not come true.
inline bool eventually(const std::function<bool()>& condition,
                       std::chrono::seconds within = kTestTimeout) {
    const auto end = std::chrono::steady_clock::now() + within;
    while (!condition()) {
        if (std::chrono::steady_clock::now() > end)
            return false;
        std::this_thread::sleep_for(kTestPoll);
    }
    return true;
}

}  // namespace dnvme
