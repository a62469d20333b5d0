// SPDX-License-Identifier: Apache-2.0
#include "rebalance/relocation.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/topology.h"

namespace dnvme::daemon {

namespace {

/// Names of the disks on which the replacement would put more members of the leg into one failure
/// domain than any has now. @p domain_of maps the name of a node to its domain.
template <class DomainOf>
std::set<std::string> crowded_disks(const model::Cluster& cluster, const model::Topology& topology,
                                    const v1::Leg& leg, int lost, const DomainOf& domain_of) {
    std::map<std::string, int> members;
    int most = 0;
    for (const v1::LogicalDisk& member : leg.members()) {
        most = std::max(most, ++members[domain_of(topology.node_of(member))]);
    }
    --members[domain_of(topology.node_of(leg.members(lost)))];
    std::set<std::string> crowded;
    for (const auto& [name, disk] : cluster.disks) {
        if (members[domain_of(disk.node())] >= most) {
            crowded.insert(name);
        }
    }
    return crowded;
}

/// An only copy stays on its node if possible, and otherwise in its site. A replica cannot leave
/// its node.
Result<v1::LogicalDisk> place_only_copy(const model::Cluster& cluster, const v1::Volume& volume,
                                        plan::MemberNumber number, std::set<std::string> excluded) {
    const model::Topology topology(cluster);
    const std::string node = topology.node_of(volume.legs(number.leg).members(number.member));
    std::set<std::string> other_nodes = excluded;
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.node() != node) {
            other_nodes.insert(name);
        }
        if (topology.site_of(disk.node()) != topology.site_of(node)) {
            excluded.insert(name);
        }
    }
    auto placed = plan::place_member(cluster, volume, number, other_nodes, unix_now());
    return placed || volume.has_replica()
               ? placed
               : plan::place_member(cluster, volume, number, excluded, unix_now());
}

}  // namespace

Result<Step> relocate(const model::Cluster& cluster, v1::Volume volume, Relocation wanted) {
    const model::Topology topology(cluster);
    const plan::MemberNumber number = wanted.number;
    const v1::Leg& leg = volume.legs(number.leg);
    const v1::LogicalDisk& old = leg.members(number.member);
    std::set<std::string>& excluded = wanted.excluded;
    excluded.merge(crowded_disks(cluster, topology, leg, number.member,
                                 [](const std::string& node) { return node; }));
    excluded.merge(crowded_disks(cluster, topology, leg, number.member,
                                 [&](const std::string& node) { return topology.site_of(node); }));
    auto placed = model::has_raid(volume.redundancy())
                      ? plan::place_member(cluster, volume, number, excluded, unix_now())
                      : place_only_copy(cluster, volume, number, excluded);
    if (!placed) {
        return pass(placed.error());
    }
    const bool copies = !wanted.is_lost && old.sync() == v1::LogicalDisk::IN_SYNC;
    const std::string message =
        fmt::format("{} {}: member {}.{} of volume {} {} {}", topology.where(old), wanted.reason,
                    number.leg, number.member, volume.name(), copies ? "moves to" : "is rebuilt on",
                    topology.where(*placed));
    const std::string first_node = topology.node_of(volume, 0);
    (copies ? plan::move_member : plan::replace_member)(volume, number, std::move(*placed));
    model::settle(cluster, volume, first_node);
    return Step{.volume = std::move(volume), .words = {message}, .rebuilds = true};
}

Step without_successor(v1::Volume volume, plan::MemberNumber number) {
    volume.mutable_legs(number.leg)->mutable_members(number.member)->clear_successor();
    const std::string message = fmt::format("the move of member {}.{} of volume {} is undone",
                                            number.leg, number.member, volume.name());
    return {.volume = std::move(volume), .words = {message}};
}

}  // namespace dnvme::daemon
