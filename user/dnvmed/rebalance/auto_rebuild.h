// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rebalance/drain.h"

namespace dnvme::daemon {

/// Replaces the members on disks that are failing or have been lost for a long time, as `disk
/// replace` would. A disk is lost while it is missing or failed, or while its node is offline. The
/// rules are in Documentation/admin-guide/health-checks.md.
///
/// Time is measured on the leader's monotonic clock, so a new leader starts the delay again.
/// Not thread-safe.
class AutoRebuild {
  public:
    using Time = std::chrono::steady_clock::time_point;

    /// With a @p delay of 0, no member is replaced.
    explicit AutoRebuild(std::chrono::seconds delay) : delay_(delay) {}

    /// The replacements that are due, at most one for each volume. Call this about once a second.
    std::vector<Step> steps(const model::Cluster& recorded, const store::Statuses& statuses,
                            Time now);
    /// Restarts all delays.
    void reset() { *this = AutoRebuild(delay_); }

  private:
    /// Returns the uuids of the disks that have been lost for the whole delay.
    std::set<std::string> overdue_disks(const model::Cluster& cluster,
                                        const std::set<std::string>& unusable, Time now);

    /// Gives one stale member the space that it lacked when its leg grew. This does not depend on
    /// the delay.
    std::optional<Step> complete_member(const model::Cluster& cluster, Time now);

    std::chrono::seconds delay_;
    Time next_allocation_;
    std::map<std::string, Time> lost_since_;  ///< by disk uuid
    std::map<std::string, Time> retry_at_;    ///< by uuid of a member that could not be placed
};

}  // namespace dnvme::daemon
