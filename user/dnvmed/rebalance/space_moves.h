// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "rebalance/drain.h"

namespace dnvme::daemon {

/// Moves members for the sake of space: those of thin pools that cannot grow on their node, and
/// those on disks that are much fuller than others. See Documentation/internals/space.md.
///
/// Time is measured on the leader's monotonic clock. Not thread-safe.
class SpaceMoves {
  public:
    using Time = std::chrono::steady_clock::time_point;

    /// The disks are evened out when they have been uneven for @p delay. With 0, they never are.
    explicit SpaceMoves(std::chrono::seconds delay) : delay_(delay) {}

    /// The next move, if one is due. Call this about once a second.
    std::vector<Step> steps(const model::Cluster& cluster, const store::Statuses& statuses,
                            Time now);
    /// Restarts the delay.
    void reset() { *this = SpaceMoves(delay_); }

  private:
    std::chrono::seconds delay_;
    Time next_{};
    std::optional<Time> uneven_since_;
};

}  // namespace dnvme::daemon
