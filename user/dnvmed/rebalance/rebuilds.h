// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "model/cluster.h"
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

}  // namespace dnvme::daemon
