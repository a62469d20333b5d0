// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "model/cluster.h"
#include "store/statuses.h"

/// What the leader minds when it has members rebuilt elsewhere by itself. Pure.
namespace dnvme::daemon {

/// At a time, in the whole cluster: hosts want to use the disks and the network, too.
inline constexpr int kMostRebuilds = 8;

/// Members that are being brought up to date, or soon will be: not those whose disk or owner is
/// away, which may be for ever.
int count_rebuilds(const model::Cluster& cluster, const store::Statuses& statuses);

/// Whether some member is being brought up to date or waits for that, even if its disk or owner is
/// away.
bool is_rebuild_due(const model::Cluster& cluster);

/// Names of the disks that are not sound, or that nobody has reported: no member goes to them.
std::set<std::string> unusable_disks(const model::Cluster& cluster,
                                     const store::Statuses& statuses);

}  // namespace dnvme::daemon
