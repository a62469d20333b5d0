// SPDX-License-Identifier: Apache-2.0
#include "model/topology.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/slices.h"

namespace dnvme::model {
namespace {

/// Whether any member needs the network.
bool spans_nodes(const Topology& topology, const v1::Volume& volume) {
    return topology.nodes_of(volume).size() > 1;
}

bool stands_on_volume(const Topology& topology, const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return std::ranges::any_of(leg.members(),
                                   [&](const auto& one) { return topology.leg(one) != nullptr; });
    });
}

}  // namespace

Topology::Topology(const Cluster& cluster) : isolated_(cluster.isolated) {
    for (const auto& [name, disk] : cluster.disks)
        disks_[disk.uuid()] = &disk;
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.has_leg_of() && !is_multi_active(volume))
            legs_[volume.uuid()] = &volume;
        if (is_multi_active(volume) && !volume.deleting())
            above_[namespace_of(volume)].push_back(&volume);
        if (volume.last_thin_id() != 0 && !volume.hosts().empty())
            attached_.insert(leg_set_of(volume));
    }
    // Ignores legs that are stacked on volumes, so that damaged records cannot cause endless
    // recursion.
    std::erase_if(legs_,
                  [this](const auto& entry) { return stands_on_volume(*this, *entry.second); });
    for (const auto& [name, node] : cluster.nodes) {
        if (node.has_evacuation())
            evacuating_.insert(name);
        for (const auto& [label, names] :
             {std::pair("site", &sites_), std::pair("rack", &racks_)}) {
            if (const auto found = node.labels().find(label); found != node.labels().end())
                (*names)[name] = found->second;
        }
    }
}

std::vector<const v1::Volume*> Topology::above(const v1::Volume& leg) const {
    const auto found = above_.find(leg.leg_of().volume_uuid());
    return found == above_.end() ? std::vector<const v1::Volume*>() : found->second;
}

std::vector<const v1::Volume*> Topology::legs_of_whole(const v1::Volume& part) const {
    const std::vector<const v1::Volume*> tops = above(part);
    std::vector<const v1::Volume*> legs;
    for (const v1::Leg& one : (tops.empty() ? part : *tops.front()).legs()) {
        if (const v1::Volume* found = below(one))
            legs.push_back(found);
    }
    return legs;
}

const v1::Disk* Topology::disk(const std::string& uuid) const {
    const auto found = disks_.find(uuid);
    return found == disks_.end() ? nullptr : found->second;
}

const v1::Volume* Topology::leg(const v1::LogicalDisk& member) const {
    const auto found = legs_.find(member.disk_uuid());
    return found == legs_.end() ? nullptr : found->second;
}

std::string Topology::where(const v1::LogicalDisk& member) const {
    if (const v1::Volume* below = leg(member))
        return fmt::format("leg {} on node {}", below->name(), node_of(*below));
    const v1::Disk* its = disk(member.disk_uuid());
    return its == nullptr ? fmt::format("disk {}, which is not in the store", member.disk_uuid())
                          : fmt::format("disk {} on node {}", disk_names(member), its->node());
}

std::string Topology::where(const v1::LogicalDisk& member, const std::string& disk_uuid) const {
    const v1::Disk* its = disk(disk_uuid);
    return its == nullptr ? where(member)
                          : fmt::format("disk {} on node {}", its->name(), its->node());
}

std::string Topology::disk_name(const std::string& uuid) const {
    const v1::Disk* found = disk(uuid);
    return found == nullptr ? uuid : found->name();
}

std::string Topology::disk_names(const v1::LogicalDisk& member) const {
    std::string names;
    for (const std::string& uuid : disks_of(member)) {
        if (uuid != kUnallocated)
            names += (names.empty() ? "" : "+") + disk_name(uuid);
    }
    return names;
}

std::string Topology::node_of(const v1::LogicalDisk& member) const {
    if (const v1::Volume* volume = leg(member))
        return node_of(*volume);
    const v1::Disk* found = disk(member.disk_uuid());
    return found == nullptr ? "" : found->node();
}

std::string Topology::first_node_of(const v1::Volume& volume) const {
    if (!volume.node().empty() || volume.legs().empty() || volume.legs(0).members().empty())
        return volume.node();
    const v1::Disk* first = disk(volume.legs(0).members(0).disk_uuid());
    return first == nullptr ? "" : first->node();
}

std::string Topology::node_of(const v1::Volume& volume, std::uint32_t controller) const {
    if (!has_controller(volume, controller))
        return "";
    if (controller == 0 || volume.standbys(static_cast<int>(controller) - 1).node().empty())
        return first_node_of(volume);
    return volume.standbys(static_cast<int>(controller) - 1).node();
}

std::set<std::string> Topology::controller_nodes(const v1::Volume& volume) const {
    std::set<std::string> nodes;
    for (std::uint32_t number = 0; has_controller(volume, number); number++)
        nodes.insert(node_of(volume, number));
    return nodes;
}

bool Topology::has_controller_on(const v1::Volume& volume, const std::string& node) const {
    for (std::uint32_t number = 0; has_controller(volume, number); number++) {
        if (node_of(volume, number) == node)
            return true;
    }
    return false;
}

bool Topology::is_served_by(const v1::Volume& volume, const std::string& node) const {
    const std::string preferred_owner = node_of(volume);
    return preferred_owner.empty() || preferred_owner == node;
}

std::string Topology::node_with_legs(const v1::Volume& volume) const {
    return node_of(volume,
                   is_release_settled(volume) ? volume.owner() : volume.owner_change().from());
}

bool Topology::has_legs_on(const v1::Volume& volume, const std::string& node) const {
    return is_release_settled(volume) ? is_served_by(volume, node) : node_with_legs(volume) == node;
}

std::set<std::string> Topology::nodes_of(const v1::Volume& volume) const {
    std::set<std::string> nodes = controller_nodes(volume);
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : LogicalDisks(leg))
            nodes.insert(node_of(member));
    }
    nodes.erase("");
    return nodes;
}

bool Topology::takes_part(const v1::Volume& volume, const std::string& node) const {
    const auto nodes = nodes_of(volume);
    return nodes.empty() || nodes.contains(node);
}

bool Topology::is_shared(const v1::Volume& volume, const v1::LogicalDisk& member) const {
    for (std::uint32_t number = 0; has_controller(volume, number); number++) {
        if (node_of(volume, number) != node_of(member))
            return true;
    }
    return false;
}

std::set<std::string> Topology::remote_members(const v1::Volume& volume) const {
    std::set<std::string> uuids;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : LogicalDisks(leg)) {
            if (node_of(volume) != node_of(member))
                uuids.insert(member.uuid());
        }
    }
    return uuids;
}

std::string Topology::site_of(const std::string& node) const {
    const auto site = sites_.find(node);
    return site == sites_.end() ? "" : site->second;
}

Topology::Rack Topology::rack_of(const std::string& node) const {
    const auto rack = racks_.find(node);
    return {site_of(node), rack == racks_.end() ? "" : rack->second};
}

bool Topology::has_member_on(const v1::Leg& leg, const std::string& node) const {
    return std::ranges::any_of(LogicalDisks(leg),
                               [&](const auto& one) { return node_of(one) == node; });
}

bool Topology::has_member_on(const v1::Volume& volume, const std::string& node,
                             v1::LogicalDisk::Sync sync) const {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
            return member.sync() == sync && node_of(member) == node;
        });
    });
}

bool Topology::is_preferred(const v1::Volume& volume, const std::string& node) const {
    const std::string& preferred = volume.placement().preferred_site();
    return !preferred.empty() && site_of(node) == preferred;
}

std::set<std::string> evacuating_nodes(const Cluster& cluster, v1::Evacuation::Kind kind) {
    std::set<std::string> nodes;
    for (const auto& [name, node] : cluster.nodes) {
        if (node.evacuation().kind() == kind)
            nodes.insert(name);
    }
    return nodes;
}

void add_standbys(const Cluster& cluster, v1::Volume& volume, const std::string& node,
                  std::uint32_t standbys, const std::vector<std::string>& others) {
    for (std::uint32_t i = 0; i < standbys; i++) {
        const std::uint32_t id_range = take_id_range(volume);
        v1::Controller& standby = *volume.add_standbys();
        standby.set_uuid(make_uuid());
        standby.set_id_range(id_range);
        standby.set_node(others.empty() ? "" : others.at(i));
    }
    settle(cluster, volume, node);
}

void settle(const Cluster& cluster, v1::Volume& volume, const std::string& node) {
    const Topology topology(cluster);
    volume.set_node(node);
    // Legs that are volumes may change their nodes.
    if (!spans_nodes(topology, volume) && !is_multi_active(volume))
        volume.clear_node();
    for (v1::Leg& leg : *volume.mutable_legs()) {
        change_logical_disks(leg, [&](v1::LogicalDisk& member) {
            if (!member.has_port_offset() &&
                (topology.is_shared(volume, member) || is_multi_active(volume)))
                member.set_port_offset(0);
        });
    }
}

}  // namespace dnvme::model
