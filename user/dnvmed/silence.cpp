// SPDX-License-Identifier: Apache-2.0
#include "silence.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/names.h"

namespace dnvme::daemon {

namespace {

using std::chrono::milliseconds;

/// A node that lives sends a keep-alive command at least so often (sys/initiator.cpp).
constexpr std::chrono::seconds kKeepAlivesApart{5};
/// For one that is late.
constexpr milliseconds kLateness{500};

/// For how long nothing has come from a node; for ever if it is not connected. It connects to
/// others from an address under which they reach it.
milliseconds silence_of(const model::Cluster& cluster, const plan::Peers& peers,
                        const std::string& name) {
    milliseconds least = milliseconds::max();
    const auto node = cluster.nodes.find(name);
    if (node == cluster.nodes.end()) {
        return least;
    }
    for (const v1::Portal& portal : node->second.portals()) {
        const std::string address = model::canonical_address(portal.address());
        for (const auto& [port, addresses] : peers) {
            if (const auto heard = addresses.find(address); heard != addresses.end()) {
                least = std::min(least, heard->second);
            }
        }
    }
    return least;
}

}  // namespace

bool Silence::has_member_here(const model::Places& places, const v1::Leg& leg) const {
    return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC && places.node_of(member) == node_;
    });
}

/// A leg with a lease reads from each of its members three times in a lease, idle or not.
bool Silence::is_probed_by(const model::Cluster& cluster, const std::string& other) const {
    const model::Places places(cluster);
    return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        const v1::Volume& volume = entry.second;
        return model::has_lease(volume) && places.has_legs_on(volume, other) &&
               std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
                   return model::lease_of(leg) <= lease_ && has_member_here(places, leg);
               });
    });
}

/// No more than with its daemon, where its kernel has something to say that often.
milliseconds Silence::patience_with(const model::Cluster& cluster, const std::string& other) const {
    const bool is_shorter = lease_ < kKeepAlivesApart && is_probed_by(cluster, other);
    return (is_shorter ? lease_ : kKeepAlivesApart) + kLateness;
}

std::optional<milliseconds> Silence::tell(const model::Cluster& cluster,
                                          const store::Statuses& statuses,
                                          const std::optional<plan::Peers>& peers,
                                          v1::NodeStatus& status) const {
    status.clear_silent();
    if (!peers) {
        return std::nullopt;
    }
    std::optional<milliseconds> next;
    for (const auto& [name, absence] : statuses.absent) {
        const milliseconds left = patience_with(cluster, name) - silence_of(cluster, *peers, name);
        if (left > milliseconds::zero()) {
            next = std::min(left, next.value_or(left));
        } else {
            status.add_silent(name);
        }
    }
    return next;
}

/// While a volume is made, handed over or deleted, connections come and go.
std::set<std::string> Silence::hung_up(const model::Cluster& cluster,
                                       const plan::Peers& ended) const {
    const model::Places places(cluster);
    const auto is_used = [&](const v1::Leg& leg) {
        return leg.formatted() && has_member_here(places, leg);
    };
    std::set<std::string> nodes;
    for (const auto& [name, volume] : cluster.volumes) {
        const std::string owner = places.node_of(volume);
        const bool is_served = !volume.deleting() && model::has_served(volume);
        if (is_served && model::are_apart(volume) && owner != node_ &&
            std::ranges::any_of(volume.legs(), is_used) && is_among(cluster, ended, owner)) {
            nodes.insert(owner);
        }
    }
    return nodes;
}

bool is_among(const model::Cluster& cluster, const plan::Peers& peers, const std::string& node) {
    return silence_of(cluster, peers, node) != milliseconds::max();
}

bool tells_of_absent(const store::Statuses& statuses, const v1::NodeStatus& status) {
    return std::ranges::equal(statuses.absent, status.silent(), {},
                              [](const auto& entry) { return entry.first; });
}

}  // namespace dnvme::daemon
