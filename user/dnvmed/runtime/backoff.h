// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <random>
#include <set>
#include <string>

namespace dnvme::daemon {

/// Exponential retry delay, from 1 s to 60 s. Each delay is shortened randomly by up to 25%, so
/// that nodes that failed together do not retry together.
class Backoff {
  public:
    explicit Backoff(std::uint32_t seed) : random_(seed) {}

    std::chrono::milliseconds next();
    /// Like next(), but restarts at kFirst if @p failed has an entry that the previous call did not
    /// have. A new failure thus does not inherit the long delay of an old one.
    std::chrono::milliseconds next(std::set<std::string> failed);
    void reset() { delay_ = kFirst; }

    static constexpr std::chrono::milliseconds kFirst{1000};
    static constexpr std::chrono::milliseconds kMost{60000};

  private:
    std::chrono::milliseconds delay_ = kFirst;
    std::set<std::string> failed_;
    std::minstd_rand random_;
};

}  // namespace dnvme::daemon
