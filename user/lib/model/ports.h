// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "model/topology.h"

/// Allocates TCP ports. Pure.
///
/// Each node has a range of ports, which starts at the port of each of its portals. Every
/// controller and every exported member on the node has one offset in that range. Planners need not
/// choose offsets: their changes pass through assign_ports() before they are recorded.
namespace dnvme::model {

inline constexpr std::uint32_t kDefaultPortCount = 1000;
/// The port of the discovery controller on each portal address, as assigned by IANA.
inline constexpr std::uint16_t kDiscoveryPort = 8009;

/// The size of the node's port range.
inline std::uint32_t port_count(const v1::Node& node) {
    return node.port_count() == 0 ? kDefaultPortCount : node.port_count();
}

/// A node name and a port offset.
using NodePort = std::pair<std::string, std::uint32_t>;

/// Returns the ports of the controllers of @p volume and, for a base volume, of its members.
std::set<NodePort> ports_of(const Topology& topology, const v1::Volume& volume);

/// Returns the port offsets in use on @p node. @p cluster must have the volumes of that node.
std::set<std::uint32_t> ports_on(const Cluster& cluster, const std::string& node);

/// The exports that give up a port which other software uses (Cluster::busy_port_offsets).
struct BusyPortMoves {
    bool members = false;
    std::set<std::string> controllers{};  ///< names of their volumes
    std::string only_on{};                ///< restricts this to one node unless it is empty
};

/// Gives each export of @p edited a port of its own. An export keeps the port that it has in @p
/// recorded if it stays on its nodes. Returns the volumes that this has changed in @p edited, which
/// the caller must record. Errors: no_space (a node has no free port).
Result<std::vector<v1::Volume>> assign_ports(const Cluster& recorded, Cluster& edited,
                                             const BusyPortMoves& moves = {});

}  // namespace dnvme::model
