// SPDX-License-Identifier: Apache-2.0
#include "operations/keys.h"

#include <fmt/format.h>

#include "model/cluster_keys.h"
#include "model/leg_sets.h"
#include "model/topology.h"

namespace dnvme::daemon {

namespace {

/// Well below etcd's limit of operations in one transaction.
constexpr std::size_t kMostRewraps = 32;

/// Returns whether @p wrapped has changed.
Result<bool> rewrap(const model::Cluster& cluster, const std::string& id,
                    const std::string& bound_to, v1::WrappedKey& wrapped) {
    if (wrapped.key_id() == id) {
        return false;
    }
    return model::unwrap_key(cluster, wrapped, bound_to)
        .and_then([&](const keys::Secret& secret) {
            return cluster.key_ring->wrap(id, secret, bound_to);
        })
        .map([&](v1::WrappedKey again) {
            wrapped = std::move(again);
            return true;
        });
}

Result<bool> rewrap(const model::Cluster& cluster, const std::string& id, v1::Host& host) {
    return host.has_secret() ? rewrap(cluster, id, host.uuid(), *host.mutable_secret()) : false;
}

Result<bool> rewrap(const model::Cluster& cluster, const std::string& id, v1::Volume& volume) {
    std::vector<std::pair<std::string, v1::WrappedKey*>> secrets;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (model::is_base(volume) && leg.has_key()) {
            secrets.emplace_back(leg.uuid(), leg.mutable_key());
        }
    }
    if (volume.has_migration()) {
        v1::Migration& migration = *volume.mutable_migration();
        secrets.emplace_back(migration.uuid(), migration.mutable_secret());
        if (migration.has_credential()) {
            secrets.emplace_back(migration.uuid(), migration.mutable_credential());
        }
    }
    bool has_changed = false;
    for (const auto& [bound_to, wrapped] : secrets) {
        auto changed = rewrap(cluster, id, bound_to, *wrapped);
        if (!changed) {
            return changed;
        }
        has_changed |= *changed;
    }
    return has_changed;
}

template <class Record>
Status add_rewrapped(const model::Cluster& cluster, const std::string& id,
                     const std::map<std::string, Record>& records, std::vector<Edit>& edits) {
    for (auto [name, record] : records) {
        const auto changed = rewrap(cluster, id, record);
        if (!changed) {
            return pass(changed.error(), fmt::format("wrap the secret of '{}' again", name));
        }
        if (*changed) {
            edits.emplace_back(std::move(record));
        }
        if (edits.size() == kMostRewraps) {
            break;
        }
    }
    return {};
}

}  // namespace

Result<Intent> rewrap_secrets(const Context& context) {
    const model::Cluster& cluster = context.cluster;
    const auto id = model::wrapping_key_id(cluster);
    if (!id) {
        return pass(id.error());
    }
    Intent intent;
    intent.what = fmt::format("wrap secrets with the cluster key {}", *id);
    Status added = add_rewrapped(cluster, *id, cluster.hosts, intent.edits);
    if (added && intent.edits.empty()) {
        added = add_rewrapped(cluster, *id, cluster.volumes, intent.edits);
        intent.is_divisible = !intent.edits.empty();
    }
    if (added && intent.edits.empty()) {
        return fail(Code::exists, "all secrets are wrapped with the current cluster key");
    }
    // No device changes, so there is nothing to wait for.
    for (const auto& [name, node] : cluster.nodes) {
        intent.without.insert(name);
    }
    return added.map([&] { return std::move(intent); });
}

Status check_authenticates(const model::Cluster& cluster, const v1::Volume& volume,
                           const v1::Host& host) {
    if (!host.has_secret() && volume.tls_hosts()) {
        return fail(Code::precondition,
                    fmt::format("volume '{0}' requires TLS, so host '{1}' needs a secret: see "
                                "'dnvmectl host set {1} --authenticate'",
                                volume.name(), host.name()));
    }
    if (!host.has_secret()) {
        return {};
    }
    std::vector<const v1::Volume*> frontends{&volume};
    for (const auto& [name, part] : cluster.volumes) {
        if (part.frontend_of().volume_uuid() == volume.uuid()) {
            frontends.push_back(&part);
        }
    }
    const model::Topology topology(cluster);
    for (const v1::Volume* frontend : frontends) {
        for (const auto& [node, keys] : cluster.node_keys) {
            if (keys.lacks_dhchap && topology.has_controller_on(*frontend, node)) {
                return fail(Code::precondition,
                            fmt::format("host '{}' cannot authenticate to volume '{}': the kernel "
                                        "of node '{}' has no DH-HMAC-CHAP: boot a newer kernel "
                                        "there, or use the host without authentication",
                                        host.name(), volume.name(), node));
            }
        }
    }
    return {};
}

}  // namespace dnvme::daemon
