// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "model/cluster.h"
#include "model/topology.h"
#include "scheduler/new_member.h"
#include "store/statuses.h"

/// Limits for the rebuilds that the leader starts automatically. Pure.
namespace dnvme::daemon {

/// The cluster-wide limit of concurrent rebuilds. It leaves disk and network bandwidth for hosts.
inline constexpr int kMostRebuilds = 8;

/// Counts the members that are being rebuilt or are about to be. A member whose disk or owner is
/// unavailable does not count, because it may wait indefinitely.
int count_rebuilds(const model::Cluster& cluster, const store::Statuses& statuses);

/// Whether any member is being rebuilt or waits for a rebuild, even if its disk or owner is
/// unavailable.
bool is_rebuild_due(const model::Cluster& cluster);

/// The names of the disks that are missing, faulty or not reported by an online node. No member is
/// placed on them.
std::set<std::string> unusable_disks(const model::Cluster& cluster,
                                     const store::Statuses& statuses);

/// Decides whether the leader may move a member that no request has named. The arguments of the
/// constructor must outlive the object.
class MoveConditions {
  public:
    MoveConditions(const model::Cluster& cluster, const store::Statuses& statuses)
        : topology_(cluster), statuses_(statuses), unusable_(unusable_disks(cluster, statuses)) {}

    /// Whether the volume is served and at rest, all disks of the leg are usable, and its other
    /// members are in sync.
    [[nodiscard]] bool allow(const v1::Volume& volume, plan::MemberNumber number) const;
    [[nodiscard]] const std::set<std::string>& unusable() const { return unusable_; }

  private:
    const model::Topology topology_;
    const store::Statuses& statuses_;
    const std::set<std::string> unusable_;
};

}  // namespace dnvme::daemon
