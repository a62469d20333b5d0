// SPDX-License-Identifier: Apache-2.0
#include "monitors/heartbeat_monitor.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/names.h"
#include "model/owner_change.h"

namespace dnvme::daemon {

namespace {

using std::chrono::milliseconds;

/// The time since data last arrived from a node, or the maximum if it is not connected. A node
/// connects from one of its portal addresses.
milliseconds idle_time_of(const model::Cluster& cluster, const plan::Peers& peers,
                          const std::string& name) {
    milliseconds least = milliseconds::max();
    const auto node = cluster.nodes.find(name);
    if (node == cluster.nodes.end()) {
        return least;
    }
    for (const v1::Portal& portal : node->second.portals()) {
        const std::string address = model::canonical_address(portal.address());
        for (const auto& [port, addresses] : peers) {
            if (const auto found = addresses.find(address); found != addresses.end()) {
                least = std::min(least, found->second);
            }
        }
    }
    return least;
}

}  // namespace

bool HeartbeatMonitor::has_member_here(const model::Topology& topology, const v1::Leg& leg) const {
    return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC && topology.node_of(member) == node_;
    });
}

/// A leg with a lease reads from each member three times per lease period, even when it is idle.
bool HeartbeatMonitor::is_probed_by(const model::Cluster& cluster, const std::string& other) const {
    const model::Topology topology(cluster);
    return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        const v1::Volume& volume = entry.second;
        return model::has_lease(volume) && topology.has_legs_on(volume, other) &&
               std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
                   return model::lease_of(leg) <= lease_ && has_member_here(topology, leg);
               });
    });
}

/// The timeout is the daemon's lease if the other node's kernel sends probes that often. Otherwise
/// it is the keep-alive interval.
milliseconds HeartbeatMonitor::timeout_for(const model::Cluster& cluster,
                                           const std::string& other) const {
    const bool is_shorter = lease_ < timers::kKeepAliveInterval && is_probed_by(cluster, other);
    return (is_shorter ? lease_ : timers::kKeepAliveInterval) + timers::kHeartbeatGrace;
}

std::optional<milliseconds> HeartbeatMonitor::report(const model::Cluster& cluster,
                                                     const store::Statuses& statuses,
                                                     const std::optional<plan::Peers>& peers,
                                                     v1::NodeStatus& status) const {
    status.clear_silent();
    if (!peers) {
        return std::nullopt;
    }
    std::optional<milliseconds> next;
    for (const auto& [name, marker] : statuses.absent) {
        const milliseconds left = timeout_for(cluster, name) - idle_time_of(cluster, *peers, name);
        if (left > milliseconds::zero()) {
            next = std::min(left, next.value_or(left));
        } else {
            status.add_silent(name);
        }
    }
    return next;
}

/// Ignores volumes during creation, owner change and deletion, when connections end normally.
std::set<std::string> HeartbeatMonitor::hung_up(const model::Cluster& cluster,
                                                const plan::Peers& ended) const {
    const model::Topology topology(cluster);
    const auto is_used = [&](const v1::Leg& leg) {
        return leg.formatted() && has_member_here(topology, leg);
    };
    std::set<std::string> nodes;
    for (const auto& [name, volume] : cluster.volumes) {
        const std::string owner = topology.node_of(volume);
        const bool is_served = !volume.deleting() && model::has_served(volume);
        if (is_served && model::is_multi_node(volume) && owner != node_ &&
            std::ranges::any_of(volume.legs(), is_used) && is_among(cluster, ended, owner)) {
            nodes.insert(owner);
        }
    }
    return nodes;
}

bool is_among(const model::Cluster& cluster, const plan::Peers& peers, const std::string& node) {
    return idle_time_of(cluster, peers, node) != milliseconds::max();
}

bool reports_offline_nodes(const store::Statuses& statuses, const v1::NodeStatus& status) {
    return std::ranges::equal(statuses.absent, status.silent(), {},
                              [](const auto& entry) { return entry.first; });
}

}  // namespace dnvme::daemon
