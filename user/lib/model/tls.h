// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <set>
#include <string>

#include "model/cluster.h"
#include "model/topology.h"

/// NVMe/TCP with TLS. See Documentation/internals/keys.md. Pure.
namespace dnvme::model {

/// Nodes that cannot use TLS have this label for the placement, with the value kTlsUnavailable.
inline constexpr auto kTlsLabel = "nvme-tls";
inline constexpr auto kTlsUnavailable = "unavailable";

/// Whether the connections of @p volume between nodes use TLS.
inline bool has_tls_between_nodes(const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), &v1::Leg::tls);
}

/// Empty if @p node can use TLS, or reports nothing.
inline std::string why_no_tls(const Cluster& cluster, const std::string& node) {
    const auto reported = cluster.node_keys.find(node);
    return reported == cluster.node_keys.end() ? "" : reported->second.no_tls;
}

/// The nodes on which @p volume, which may be a leg or a frontend, has connections with TLS.
std::set<std::string> nodes_with_tls(const Cluster& cluster, const Topology& topology,
                                     const v1::Volume& volume);
/// Whether @p node is in nodes_with_tls() of any volume.
bool has_volume_with_tls(const Cluster& cluster, const std::string& node);

}  // namespace dnvme::model
