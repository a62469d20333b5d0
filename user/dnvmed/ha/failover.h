// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ha/health_report.h"
#include "model/cluster.h"
#include "model/topology.h"

/// Decides which volumes fail over because a node is lost. A frontend of an active-active volume is
/// fenced instead (model/frontends.h). Pure.
///
/// An offline daemon is not enough, because the data path of its node may still work. An offline
/// node is lost for a volume if no online node with an in-sync member has a connection from it, or
/// if an owner change of the volume needs its daemon. This decides only when a failover starts.
/// Fence receipts and the lease make it safe.
namespace dnvme::daemon {

struct Takeover {
    v1::Volume volume;  ///< the new record, for a compare-and-swap
    std::string lost;   ///< name of the lost node
    std::string owner;  ///< name of the new owner's node; equals @ref lost for a fenced frontend
};

/// A node that has been offline since @p given_up_unix_s (seconds since 1970) or earlier is lost
/// even if its data path is alive.
std::vector<Takeover> takeovers(const model::Cluster& cluster, HealthReport health,
                                std::optional<std::int64_t> given_up_unix_s = std::nullopt);

/// Why @p volume would not fail over if the node of its owner were lost now; empty if it would.
/// Precondition: it has a standby on another node, and its record is valid.
std::string failover_obstacle(const model::Topology& topology, HealthReport health,
                              const v1::Volume& volume);

/// If the online nodes lack data that a new owner needs, the offline nodes with in-sync members of
/// the affected legs. Otherwise empty.
std::set<std::string> nodes_missed(const model::Topology& topology, HealthReport health,
                                   const v1::Volume& volume);

}  // namespace dnvme::daemon
