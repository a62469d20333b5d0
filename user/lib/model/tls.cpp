// SPDX-License-Identifier: Apache-2.0
#include "model/tls.h"

#include "model/frontends.h"
#include "model/moves.h"

namespace dnvme::model {

std::set<std::string> nodes_with_tls(const Cluster& cluster, const Topology& topology,
                                     const v1::Volume& volume) {
    const bool between_nodes = has_tls_between_nodes(volume);
    if (!between_nodes && !first_frontend(cluster, volume).tls_hosts())
        return {};
    std::set<std::string> nodes = topology.controller_nodes(volume);
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : LogicalDisks(leg)) {
            if (between_nodes)
                nodes.insert(topology.node_of(member));
        }
    }
    return nodes;
}

bool has_volume_with_tls(const Cluster& cluster, const std::string& node) {
    const auto needs_tls = [](const auto& entry) { return entry.second.placement().needs_tls(); };
    if (std::ranges::none_of(cluster.volumes, needs_tls))
        return false;
    const Topology topology(cluster);
    return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        return nodes_with_tls(cluster, topology, entry.second).contains(node);
    });
}

}  // namespace dnvme::model
