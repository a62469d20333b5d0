// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "model/topology.h"

/// Chooses nodes for the controllers of a volume whose legs are already placed. The ranking is
/// specified in Documentation/internals/placement.rst, "Controllers". Pure.
namespace dnvme::model {

/// Chooses the node for controller 0 of a new volume. This is a node with members, but with parity
/// a storage node without members is preferred. If the volume has a preferred site, the node is in
/// that site even if it has no members; the result is empty if no node there accepts new
/// controllers.
std::string first_node(const Cluster& cluster, const v1::Volume& volume);
/// Chooses nodes for @p count more standbys of a volume whose controller 0 is on @p node. Skips @p
/// node, evacuating nodes and nodes that already have a standby of the volume. In a single-node
/// cluster the standbys share that node and the result is empty. Errors: precondition (too few
/// nodes).
Result<std::vector<std::string>> standby_nodes(const Cluster& cluster, const v1::Volume& volume,
                                               const std::string& node, std::uint32_t count);
/// Returns the nodes to which a controller of the volume can move, best first. They have no
/// controller of the volume yet. The preferred site keeps at least one controller.
std::vector<std::string> nodes_for_controller(const Cluster& cluster, const v1::Volume& volume);
/// Errors: precondition (@p volume has no controller in its preferred site).
Status check_controller_in_preferred(const Topology& topology, const v1::Volume& volume);

}  // namespace dnvme::model
