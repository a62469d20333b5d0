// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ha/health_report.h"
#include "model/cluster.h"
#include "model/failover_timers.h"
#include "plan/policy/activation.h"

namespace dnvme::daemon {

/// Decides which volumes change their owner although the owner's daemon is online. Does no I/O, but
/// keeps timers (model/failover_timers.h). The rules, in order:
///
/// 1. An owner on the losing side of model::TieBreaker that cannot reach the members on the winning
/// side loses the volume by force, if that side has all data and a host reaches it.
///
/// 2. An owner that is stuck on one of its disks, or cut off from all remote members, loses the
/// volume by force to a standby that a host reaches (ha/stuck_owner.h). A frontend of an
/// active-active volume is fenced instead.
///
/// 3. A new owner that fails to start serving is replaced.
///
/// 4. A leg moves if none of the frontends above it reaches it.
///
/// 5. A volume moves to a standby that has strictly more connected hosts than the owner, because a
/// host that lost only its path to the owner would wait forever. Hosts are counted by address. A
/// lost path looks like one that was never connected, so the delay is short only if the owner has
/// just lost a host.
///
/// 6. A volume returns to its preferred owner if failback is enabled, or if that owner is in the
/// volume's preferred site.
class OwnerChoice {
  public:
    using Time = std::chrono::steady_clock::time_point;

    /// @p failback: how long the preferred owner must be healthy before it gets the volume back; 0:
    /// failback only to a preferred site. @p timeout: see plan::time_to_serve().
    explicit OwnerChoice(std::chrono::seconds failback, std::chrono::milliseconds timeout = {})
        : failback_(failback), timeout_(timeout) {}

    /// The new records of the volumes that must move now, for a compare-and-swap. Call
    /// periodically. @p now_unix_ms: milliseconds since 1970, UTC.
    std::vector<v1::Volume> moves(const model::Cluster& cluster, HealthReport health, Time now,
                                  std::int64_t now_unix_ms);
    /// Resets the timers. Call after a pause in the calls of moves().
    void forget() { views_.clear(); }

    /// The time during which no frontend above a leg reaches it.
    struct Missed {
        bool is_so = false;
        Time last{};              ///< when it was last unreachable
        Time::duration in_all{};  ///< total; reset after timers::kPathRecovered

        void note(bool is_so_now, Time now);
    };
    /// The timers of one volume in one epoch.
    struct View {
        std::uint64_t epoch = 0;
        Time since{};                              ///< when the owner could first have served
        std::set<std::string> at_owner{};          ///< the hosts last connected to the owner
        std::map<std::uint32_t, Time> due{};       ///< when to move, by controller with more hosts
        std::optional<Time> preferred_eligible{};  ///< since when a failback is possible
        std::optional<Time> stuck{};               ///< since when a forced change is possible
        Missed missed{};
    };

  private:
    std::chrono::seconds failback_;
    std::chrono::milliseconds timeout_;
    std::map<std::string, View> views_;  ///< by volume UUID
};

}  // namespace dnvme::daemon
