// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "model/cluster.h"
#include "model/places.h"
#include "plan/kernel_state.h"
#include "store/statuses.h"

namespace dnvme::daemon {

/// Whether the data path of a node that is offline is dead, too, as one other node hears it:
/// v1::NodeStatus::silent. That decides when volumes leave it (failover.h), never whether that is
/// safe. Pure.
class Silence {
  public:
    /// @p node: who listens. @p lease: after how long a daemon is offline, node.lease_s.
    Silence(std::string node, std::chrono::seconds lease) : node_(std::move(node)), lease_(lease) {}

    /// Has @p status name the nodes that are offline and silent. Returns how soon the next of the
    /// others will be, if nothing more comes from there. @p peers: as in plan::KernelState.
    std::optional<std::chrono::milliseconds> tell(const model::Cluster& cluster,
                                                  const store::Statuses& statuses,
                                                  const std::optional<plan::Peers>& peers,
                                                  v1::NodeStatus& status) const;

    /// Nodes that have one of the connections @p ended, and should have gone on using a member
    /// here, of a volume that could leave them.
    [[nodiscard]] std::set<std::string> hung_up(const model::Cluster& cluster,
                                                const plan::Peers& ended) const;

  private:
    [[nodiscard]] bool has_member_here(const model::Places& places, const v1::Leg& leg) const;
    [[nodiscard]] bool is_probed_by(const model::Cluster& cluster, const std::string& other) const;
    [[nodiscard]] std::chrono::milliseconds patience_with(const model::Cluster& cluster,
                                                          const std::string& other) const;

    const std::string node_;
    const std::chrono::seconds lease_;
};

/// Whether one of @p peers is @p node.
bool is_among(const model::Cluster& cluster, const plan::Peers& peers, const std::string& node);

/// Whether @p status names as silent those nodes that are offline, and no other.
bool tells_of_absent(const store::Statuses& statuses, const v1::NodeStatus& status);

}  // namespace dnvme::daemon
