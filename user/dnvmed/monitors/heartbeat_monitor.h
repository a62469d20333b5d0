// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "model/cluster.h"
#include "model/topology.h"
#include "plan/state/kernel_state.h"
#include "store/statuses.h"

namespace dnvme::daemon {

/// Detects whether the data path of an offline node is also dead, as observed from this node
/// (v1::NodeStatus::silent). The result affects when a failover starts (ha/failover.h), but never
/// whether it is safe. Pure.
class HeartbeatMonitor {
  public:
    /// @p node is the observing node. @p lease is the time after which a daemon is offline
    /// (node.lease_s).
    HeartbeatMonitor(std::string node, std::chrono::seconds lease)
        : node_(std::move(node)), lease_(lease) {}

    /// Lists in @p status the offline nodes whose heartbeat has timed out. Returns the time until
    /// the next offline node times out if it sends nothing more. @p peers is
    /// plan::KernelState::peers.
    std::optional<std::chrono::milliseconds> report(const model::Cluster& cluster,
                                                    const store::Statuses& statuses,
                                                    const std::optional<plan::Peers>& peers,
                                                    v1::NodeStatus& status) const;

    /// The nodes that had a connection in @p ended although they should still be using a member on
    /// this node. Only volumes that can fail over are considered.
    [[nodiscard]] std::set<std::string> hung_up(const model::Cluster& cluster,
                                                const plan::Peers& ended) const;

  private:
    [[nodiscard]] bool has_member_here(const model::Topology& topology, const v1::Leg& leg) const;
    [[nodiscard]] bool is_probed_by(const model::Cluster& cluster, const std::string& other) const;
    [[nodiscard]] std::chrono::milliseconds timeout_for(const model::Cluster& cluster,
                                                        const std::string& other) const;

    const std::string node_;
    const std::chrono::seconds lease_;
};

/// Whether @p peers contains an address of @p node.
bool is_among(const model::Cluster& cluster, const plan::Peers& peers, const std::string& node);

/// Whether @p status lists exactly the offline nodes as silent.
bool reports_offline_nodes(const store::Statuses& statuses, const v1::NodeStatus& status);

}  // namespace dnvme::daemon
