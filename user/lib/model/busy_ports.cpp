// SPDX-License-Identifier: Apache-2.0
#include "model/busy_ports.h"

#include <algorithm>
#include <functional>

#include "model/controllers.h"
#include "model/layout.h"
#include "model/topology.h"
#include "model/validity.h"

namespace dnvme::model {
namespace {

/// Each function sets one port offset of a volume.
using Setters = std::vector<std::function<void(std::uint32_t)>>;

bool is_busy_on(const Cluster& cluster, const std::string& node, std::uint32_t offset) {
    const auto busy = cluster.busy_port_offsets.find(node);
    return busy != cluster.busy_port_offsets.end() && busy->second.contains(offset);
}

Setters busy_controllers(const Cluster& cluster, const Topology& topology, v1::Volume& volume,
                         const std::string& only_on) {
    const auto is_busy = [&](std::uint32_t number, std::uint32_t offset) {
        const std::string node = topology.node_of(volume, number);
        return (only_on.empty() || node == only_on) && is_busy_on(cluster, node, offset);
    };
    Setters setters;
    if (is_busy(0, volume.port_offset()))
        setters.emplace_back([&volume](std::uint32_t offset) { volume.set_port_offset(offset); });
    std::uint32_t number = 0;
    for (v1::Controller& standby : *volume.mutable_standbys()) {
        if (is_busy(++number, standby.port_offset()))
            setters.emplace_back([&standby](std::uint32_t to) { standby.set_port_offset(to); });
    }
    return setters;
}

/// A member that is a leg volume is exported by every controller of that leg.
bool has_busy_port(const Cluster& cluster, const Topology& topology,
                   const v1::LogicalDisk& member) {
    const v1::Volume* leg = topology.leg(member);
    const std::set<std::string> nodes =
        leg != nullptr ? topology.controller_nodes(*leg) : std::set{topology.node_of(member)};
    return member.has_port_offset() && std::ranges::any_of(nodes, [&](const std::string& node) {
               return is_busy_on(cluster, node, member.port_offset());
           });
}

Setters busy_members(const Cluster& cluster, const Topology& topology, v1::Volume& volume) {
    Setters setters;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        for (v1::LogicalDisk& member : *leg.mutable_members()) {
            if (has_busy_port(cluster, topology, member))
                setters.emplace_back([&member](std::uint32_t to) { member.set_port_offset(to); });
        }
    }
    return setters;
}

Result<std::vector<v1::Volume>> assign_free_ports(
    Cluster& cluster, const std::function<Setters(const Topology&, v1::Volume&)>& find_busy) {
    const Topology topology(cluster);
    std::vector<v1::Volume> changed;
    for (auto& [name, volume] : cluster.volumes) {
        const Setters setters = find_busy(topology, volume);
        if (setters.empty() || volume.deleting() || is_invalid(topology, volume))
            continue;
        for (const auto& set : setters) {
            const auto offset = free_port_offset(cluster);
            if (!offset)
                return pass(offset.error());
            set(*offset);
        }
        changed.push_back(volume);
    }
    return changed;
}

}  // namespace

Result<std::vector<v1::Volume>> move_busy_controllers(Cluster& cluster,
                                                      const std::set<std::string>& volumes,
                                                      const std::string& only_on) {
    return assign_free_ports(cluster, [&](const Topology& topology, v1::Volume& volume) {
        return volumes.contains(volume.name())
                   ? busy_controllers(cluster, topology, volume, only_on)
                   : Setters();
    });
}

Result<std::vector<v1::Volume>> move_busy_members(Cluster& cluster) {
    return assign_free_ports(cluster, [&](const Topology& topology, v1::Volume& volume) {
        return is_base(volume) ? busy_members(cluster, topology, volume) : Setters();
    });
}

}  // namespace dnvme::model
