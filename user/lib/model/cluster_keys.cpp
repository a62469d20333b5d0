// SPDX-License-Identifier: Apache-2.0
#include "model/cluster_keys.h"

#include <fmt/format.h>

namespace dnvme::model {

Result<std::string> wrapping_key_id(const Cluster& cluster) {
    const std::string id = cluster.key_ring ? cluster.key_ring->current(cluster.self.uuid()) : "";
    if (id.empty())
        return fail(Code::precondition,
                    cluster.nodes.empty()
                        ? "the cluster has no key yet: create a node first"
                        : "this daemon has no cluster key yet: it gets one from the other nodes, a "
                          "few seconds after its own node is created");
    for (const auto& [name, node] : cluster.node_keys) {
        if (cluster.nodes.contains(name) && !node.key_ids.contains(id))
            return fail(Code::precondition,
                        fmt::format("node '{}' has not received the cluster key yet: try again in "
                                    "a few seconds",
                                    name));
    }
    return id;
}

Result<v1::WrappedKey> new_wrapped_key(const Cluster& cluster, std::size_t bytes,
                                       const std::string& bound_to) {
    return wrapping_key_id(cluster).and_then([&](const std::string& id) {
        return keys::random_secret(bytes).and_then([&](const keys::Secret& secret) {
            return cluster.key_ring->wrap(id, secret, bound_to);
        });
    });
}

Result<keys::Secret> unwrap_key(const Cluster& cluster, const v1::WrappedKey& wrapped,
                                const std::string& bound_to) {
    return cluster.key_ring ? cluster.key_ring->unwrap(wrapped, bound_to)
                            : keys::KeyRing().unwrap(wrapped, bound_to);
}

Result<keys::Secret> host_secret(const Cluster& cluster, const v1::Host& host) {
    if (!host.has_secret())
        return keys::Secret();
    return unwrap_key(cluster, host.secret(), host.uuid()).map(keys::dhchap_secret);
}

std::set<std::string> wrapping_key_ids(const Cluster& cluster) {
    std::set<std::string> ids = cluster.omitted->key_ids;
    for (const auto& [name, host] : cluster.hosts) {
        if (host.has_secret())
            ids.insert(host.secret().key_id());
    }
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.has_migration())
            ids.insert(volume.migration().secret().key_id());
        for (const v1::Leg& leg : volume.legs()) {
            if (leg.has_key())
                ids.insert(leg.key().key_id());
        }
    }
    return ids;
}

}  // namespace dnvme::model
