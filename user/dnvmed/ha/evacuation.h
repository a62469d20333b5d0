// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "ha/health_report.h"
#include "model/cluster.h"
#include "model/topology.h"

/// The effects of maintenance or a drain (v1::Evacuation) on volumes. Pure.
namespace dnvme::daemon {

/// The effect on a volume that has a controller or a member on the node.
struct Prospect {
    std::string volume;  ///< name
    /// The controller on another node that becomes the owner.
    std::optional<std::uint32_t> successor{};
    std::string words;        ///< such as "volume v1 goes to node n2"
    bool is_cut_off = false;  ///< its data is unavailable while the node is down
};

/// All volumes that are affected if @p node stops. A volume that would be cut off is left
/// unchanged, so that its hosts see a lost connection instead of an I/O error.
std::vector<Prospect> prospects(const model::Cluster& cluster, HealthReport health,
                                const std::string& node);

/// Whether another frontend of an active-active volume serves it, on a node that is not being
/// evacuated.
bool is_served_without(const model::Cluster& cluster, HealthReport health,
                       const v1::Volume& volume);

/// Checks that such a frontend has at least as many connected hosts as @p frontend. Errors: as
/// check_hosts_follow().
Status check_hosts_have_another(const model::Cluster& cluster, HealthReport health,
                                const v1::Volume& frontend);

/// Checks that controller @p next has at least as many connected hosts as the owner, if both counts
/// are known. Errors: conflict (the other hosts would wait forever after a switchover).
Status check_hosts_follow(const model::Topology& topology, HealthReport health,
                          const v1::Volume& volume, std::uint32_t next);

/// Returns @p volume, which @p node owns, with a switchover to another node. Errors: precondition
/// (no standby can take it), conflict (the last owner change is in progress).
Result<v1::Volume> begin_owner_change(const model::Cluster& cluster, HealthReport health,
                                      const std::string& node, const v1::Volume& volume);

}  // namespace dnvme::daemon
