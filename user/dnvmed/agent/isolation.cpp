// SPDX-License-Identifier: Apache-2.0
#include "agent/isolation.h"

#include <algorithm>
#include <set>

#include <spdlog/spdlog.h>

#include "model/failover_timers.h"
#include "model/redundancy.h"
#include "model/topology.h"

namespace dnvme::daemon {

namespace {

/// The first portals of the other online nodes that share a multi-active volume with @p node. Other
/// nodes are ignored, because they may be hosts on a different network.
std::vector<v1::Portal> portals_of_partners(const store::Loaded& records, const std::string& node) {
    const model::Topology topology(records.cluster);
    std::set<std::string> partners;
    for (const auto& [name, volume] : records.cluster.volumes) {
        if (model::is_multi_active(volume) || volume.has_leg_of()) {
            partners.merge(topology.nodes_of(volume));
        }
    }
    if (partners.erase(node) == 0) {
        return {};
    }
    std::vector<v1::Portal> portals;
    for (const auto& [name, other] : records.cluster.nodes) {
        if (partners.contains(name) && records.statuses.online.contains(name) &&
            !other.portals().empty()) {
            portals.push_back(other.portals(0));
        }
    }
    return portals;
}

}  // namespace

void Isolation::poll(store::Loaded& records, const plan::KernelState& actual) {
    const bool has_broken =
        std::ranges::any_of(actual.connections, [](const auto& one) { return !one.second.live; });
    if ((has_broken || is_isolated_) && clock_() >= known_until_) {
        ask(records);
    }
    note(records.cluster);
}

void Isolation::note(model::Cluster& cluster) const {
    if (is_isolated_) {
        cluster.isolated.insert(node_);
    } else {
        cluster.isolated.erase(node_);
    }
}

void Isolation::ask(const store::Loaded& records) {
    const std::vector<v1::Portal> portals = portals_of_partners(records, node_);
    const bool was_isolated =
        std::exchange(is_isolated_, portals.size() > 1 && !probe_portal_(portals));
    known_until_ = clock_() + (is_isolated_ ? timers::kUnreachableFor : timers::kReachableFor);
    if (is_isolated_ && !was_isolated) {
        spdlog::warn(
            "this node is isolated: none of {} other nodes answers through its first portal",
            portals.size());
    } else if (was_isolated && !is_isolated_) {
        spdlog::info("this node is no longer isolated");
    }
}

}  // namespace dnvme::daemon
