// SPDX-License-Identifier: Apache-2.0
#include "model/ports.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/validity.h"

namespace dnvme::model {
namespace {

/// The value of Export::index for the link of a migration.
constexpr int kLink = -1;

/// A controller, a member or a link that listens on a port.
struct Export {
    /// A member that is a leg volume is exported by every controller of that leg.
    std::set<std::string> nodes;
    std::uint32_t offset = 0;
    int leg = -1;          ///< -1 for a controller
    int index = 0;         ///< number of the controller
    std::string member{};  ///< uuid of the logical disk
};

/// Legs and the destinations of copies have no hosts, so their controllers have no ports.
std::vector<Export> exports_of(const Topology& topology, const v1::Volume& volume) {
    std::vector<Export> exports;
    const int controllers =
        !volume.has_leg_of() && !volume.has_copy_of() ? volume.standbys_size() + 1 : 0;
    exports.reserve(static_cast<std::size_t>(controllers));
    for (int number = 0; number < controllers; number++)
        exports.push_back({.nodes = {topology.node_of(volume, static_cast<std::uint32_t>(number))},
                           .offset = number == 0 ? volume.port_offset()
                                                 : volume.standbys(number - 1).port_offset(),
                           .index = number});
    if (volume.has_migration())
        exports.push_back({.nodes = topology.controller_nodes(volume),
                           .offset = volume.migration().port_offset(),
                           .index = kLink});
    for (int leg = 0; is_base(volume) && leg < volume.legs_size(); leg++) {
        for (const v1::LogicalDisk& member : LogicalDisks(volume.legs(leg))) {
            const v1::Volume* below = topology.leg(member);
            if (member.has_port_offset())
                exports.push_back({.nodes = below != nullptr ? topology.controller_nodes(*below)
                                                             : std::set{topology.node_of(member)},
                                   .offset = member.port_offset(),
                                   .leg = leg,
                                   .member = member.uuid()});
        }
    }
    return exports;
}

void set_offset(v1::Volume& volume, const Export& which, std::uint32_t offset) {
    if (which.leg >= 0)
        change_logical_disks(*volume.mutable_legs(which.leg), [&](v1::LogicalDisk& member) {
            if (member.uuid() == which.member)
                member.set_port_offset(offset);
        });
    else if (which.index == kLink)
        volume.mutable_migration()->set_port_offset(offset);
    else if (which.index == 0)
        volume.set_port_offset(offset);
    else
        volume.mutable_standbys(which.index - 1)->set_port_offset(offset);
}

/// Stays the same while the export moves, and while a clone gets legs of its own.
std::string identity_of(const v1::Volume& volume, const Export& one) {
    return one.leg >= 0 ? one.member : fmt::format("{}/{}", volume.uuid(), one.index);
}

class Allocator {
  public:
    Allocator(const Cluster& recorded, const BusyPortMoves& moves)
        : cluster_(recorded), moves_(moves) {
        const Topology topology(recorded);
        for (const auto& [name, volume] : recorded.volumes) {
            for (const Export& one : exports_of(topology, volume)) {
                for (const std::string& node : one.nodes)
                    holders_.emplace(NodePort(node, one.offset), identity_of(volume, one));
            }
        }
    }

    /// Prefers the offset that the export has.
    Result<std::uint32_t> allocate(const v1::Volume& volume, const Export& one) {
        const std::string identity = identity_of(volume, one);
        const auto can_stay = [&](const std::string& node) {
            return holds(identity, {node, one.offset}) ? !must_move(volume, one, node)
                                                       : is_free(node, one.offset);
        };
        std::uint32_t offset = one.offset;
        if (!std::ranges::all_of(one.nodes, can_stay)) {
            const auto lowest = lowest_free(one.nodes);
            if (!lowest)
                return lowest;
            offset = *lowest;
        }
        for (const std::string& node : one.nodes) {
            if (!holds(identity, {node, offset}))
                holders_.emplace(NodePort(node, offset), identity);
        }
        return offset;
    }

  private:
    [[nodiscard]] bool holds(const std::string& identity, const NodePort& port) const {
        const auto [first, last] = holders_.equal_range(port);
        return std::any_of(first, last, [&](const auto& one) { return one.second == identity; });
    }

    [[nodiscard]] bool is_busy(const std::string& node, std::uint32_t offset) const {
        const auto busy = cluster_.busy_port_offsets.find(node);
        return busy != cluster_.busy_port_offsets.end() && busy->second.contains(offset);
    }

    [[nodiscard]] bool must_move(const v1::Volume& volume, const Export& one,
                                 const std::string& node) const {
        return is_busy(node, one.offset) && (moves_.only_on.empty() || node == moves_.only_on) &&
               (one.leg >= 0 ? moves_.members : moves_.controllers.contains(volume.name()));
    }

    /// The number of offsets that fit into the node's range and below the highest TCP port.
    [[nodiscard]] std::uint32_t limit_of(const std::string& name) const {
        const auto node = cluster_.nodes.find(name);
        if (node == cluster_.nodes.end())
            return kDefaultPortCount;
        std::uint32_t limit = std::min(port_count(node->second), kMaxPortOffset + 1);
        for (const v1::Portal& portal : node->second.portals())
            limit = std::min(limit, kMaxTcpPort + 1 - std::min(portal.port(), kMaxTcpPort));
        return limit;
    }

    [[nodiscard]] bool is_free(const std::string& node, std::uint32_t offset) const {
        return !holders_.contains({node, offset}) && !cluster_.omitted->has_port(node, offset) &&
               !is_busy(node, offset) && offset < limit_of(node);
    }

    [[nodiscard]] Result<std::uint32_t> lowest_free(const std::set<std::string>& nodes) const {
        const std::string& narrowest =
            *std::ranges::min_element(nodes, {}, [this](const auto& one) { return limit_of(one); });
        const std::uint32_t limit = limit_of(narrowest);
        for (std::uint32_t offset = 0; offset < limit; offset++) {
            if (std::ranges::all_of(nodes, [&](const auto& node) { return is_free(node, offset); }))
                return offset;
        }
        return fail(Code::no_space,
                    fmt::format("none of the {1} TCP ports of node '{0}' is free: open more in the "
                                "firewall, and run 'dnvmectl node set {0} --port-count N'",
                                narrowest, limit));
    }

    const Cluster& cluster_;
    const BusyPortMoves& moves_;
    /// A port stays reserved for its holder in the records, so that no change reuses a port that it
    /// also frees. Only damaged records have several holders.
    std::multimap<NodePort, std::string> holders_;
};

}  // namespace

std::set<NodePort> ports_of(const Topology& topology, const v1::Volume& volume) {
    std::set<NodePort> ports;
    for (const Export& one : exports_of(topology, volume)) {
        for (const std::string& node : one.nodes)
            ports.emplace(node, one.offset);
    }
    return ports;
}

std::set<std::uint32_t> ports_on(const Cluster& cluster, const std::string& node) {
    const Topology topology(cluster);
    std::set<std::uint32_t> offsets;
    for (const auto& [name, volume] : cluster.volumes) {
        for (const auto& [its_node, offset] : ports_of(topology, volume)) {
            if (its_node == node)
                offsets.insert(offset);
        }
    }
    return offsets;
}

Result<std::vector<v1::Volume>> assign_ports(const Cluster& recorded, Cluster& edited,
                                             const BusyPortMoves& moves) {
    Allocator allocator(recorded, moves);
    const Topology topology(edited);
    std::set<std::string> names;
    for (auto& [name, volume] : edited.volumes) {
        if (volume.deleting() || is_invalid(topology, volume))
            continue;
        bool moves_member = false;
        for (const Export& one : exports_of(topology, volume)) {
            const auto offset = allocator.allocate(volume, one);
            if (!offset)
                return pass(offset.error());
            if (*offset != one.offset) {
                set_offset(volume, one, *offset);
                names.insert(name);
                moves_member |= one.leg >= 0;
            }
        }
        if (moves_member)
            put(edited, volume);
    }
    std::vector<v1::Volume> changed;
    changed.reserve(names.size());
    for (const std::string& name : names)
        changed.push_back(edited.volumes.at(name));
    return changed;
}

}  // namespace dnvme::model
