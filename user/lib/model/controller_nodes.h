// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "model/places.h"

/// Where the controllers of a volume go that has its legs. Which node is better than another is
/// specified in Documentation/design/placement.rst, "Controllers". Pure.
namespace dnvme::model {

/// For controller 0 of a new volume: one with members, but with parity rather a storage node
/// without any. If the volume has a preferred site one of
/// that, even without any members; empty if none there takes new ones.
std::string first_node(const Cluster& cluster, const v1::Volume& volume);
/// For @p count further standbys of a volume whose controller 0 is on @p node: others, none that
/// has a standby of it or takes its leave. In a cluster of one node that one: then there is none.
/// Errors: precondition (too few nodes).
Result<std::vector<std::string>> standby_nodes(const Cluster& cluster, const v1::Volume& volume,
                                               const std::string& node, std::uint32_t count);
/// Nodes that can take one of its controllers, which is to leave its own: those without any, the
/// best first. The preferred site keeps one.
std::vector<std::string> nodes_for_controller(const Cluster& cluster, const v1::Volume& volume);
/// Errors: precondition (@p volume prefers a site in which it has no controller).
Status check_controller_in_preferred(const Places& places, const v1::Volume& volume);

}  // namespace dnvme::model
