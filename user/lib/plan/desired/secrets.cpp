// SPDX-License-Identifier: Apache-2.0
#include "plan/desired/secrets.h"

#include <algorithm>

#include "model/cluster_keys.h"
#include "model/migration.h"
#include "model/names.h"

namespace dnvme::plan {

Secrets::Secrets(const model::Cluster& cluster, const std::string& node, const KernelState& actual)
    : cluster_(cluster), node_(node), actual_(actual) {
    for (const auto& [name, host] : cluster.hosts) {
        if (host.has_secret())
            with_secret_[host.nqn()] = &host;
    }
    const auto own = cluster.node_keys.find(node);
    if (own == cluster.node_keys.end() || !cluster.key_ring)
        return;
    lacks_dhchap_ = own->second.lacks_dhchap;
    authenticates_nodes_ = own->second.no_authentication.empty();
    key_id_ = cluster.key_ring->current(cluster.self.uuid());
    for (const auto& [name, record] : cluster.nodes) {
        const std::string nqn = model::node_nqn(record.uuid());
        node_names_[nqn] = name;
        if (name == node)
            own_nqn_ = nqn;
    }
}

/// Without the cluster key, the secret that the kernel has is still valid.
std::optional<keys::Secret> Secrets::present(const std::string& nqn) const {
    const auto there = actual_.host_secrets.find(nqn);
    return there == actual_.host_secrets.end() ? std::nullopt : std::optional(there->second);
}

std::optional<keys::Secret> Secrets::of_record(const v1::Host& host) const {
    if (lacks_dhchap_)
        return std::nullopt;
    const auto secret = model::host_secret(cluster_, host);
    return secret ? std::optional(*secret) : present(host.nqn());
}

/// A node that reports nothing stays exempt if it is now, because its kernel may still be serving.
std::optional<keys::Secret> Secrets::of_node(const std::string& name,
                                             const std::string& nqn) const {
    const auto reported = cluster_.node_keys.find(name);
    const bool is_exempt = reported == cluster_.node_keys.end()
                               ? actual_.hosts.contains(nqn) && !present(nqn)
                               : !reported->second.no_authentication.empty();
    if (!authenticates_nodes_ || is_exempt)
        return keys::Secret();
    const auto secret = cluster_.key_ring->node_secret(key_id_, nqn);
    return secret ? secret : present(nqn);
}

const std::optional<keys::Secret>& Secrets::of_host(const std::string& nqn) {
    const auto [entry, is_new] = chosen_.try_emplace(nqn, keys::Secret());
    if (is_new && node_names_.contains(nqn))
        entry->second = of_node(node_names_.at(nqn), nqn);
    else if (is_new && with_secret_.contains(nqn))
        entry->second = of_record(*with_secret_.at(nqn));
    return entry->second;
}

/// An existing connection gets only a secret that the target has announced, because a failed
/// reauthentication ends it. A new one may try the current key.
keys::Secret Secrets::for_connection(const std::string& target, const std::string& nqn) const {
    if (!authenticates_nodes_)
        return {};
    if (const auto reported = cluster_.node_keys.find(target);
        reported != cluster_.node_keys.end()) {
        const model::NodeKeys& announced = reported->second;
        if (!announced.no_authentication.empty() || announced.exempt_nodes.contains(node_))
            return {};
        if (auto secret = cluster_.key_ring->node_secret(announced.export_key_id, own_nqn_))
            return *secret;
    }
    if (const auto there = actual_.connections.find(nqn); there != actual_.connections.end())
        return there->second.secret;
    return cluster_.key_ring->node_secret(key_id_, own_nqn_).value_or(keys::Secret());
}

std::optional<keys::Secret> Secrets::of_links(const v1::Migration& migration) const {
    if (!model::authenticates_links(migration))
        return keys::Secret();
    const auto key = model::unwrap_key(cluster_, migration.secret(), migration.uuid());
    return key && !lacks_dhchap_ ? std::optional(keys::dhchap_secret(*key)) : std::nullopt;
}

void Secrets::add_to(KernelState& desired) {
    for (const std::string& nqn : actual_.hosts)
        of_host(nqn);
    for (const auto& [nqn, secret] : chosen_) {
        if (secret && !secret->empty())
            desired.host_secrets[nqn] = *secret;
    }
}

keys::Secret secret_of_host(const KernelState& state, const std::string& nqn) {
    const auto secret = state.host_secrets.find(nqn);
    return secret == state.host_secrets.end() ? keys::Secret() : secret->second;
}

bool must_reauthenticate(const Connection& wanted, const Connection& actual) {
    return wanted == actual && !wanted.secret.empty() && !actual.secret.empty() &&
           wanted.secret != actual.secret;
}

SecretProgress secret_progress(const KernelState& desired, const KernelState& actual) {
    const auto has_old_secret = [&](const std::string& nqn) {
        return actual.hosts.contains(nqn) &&
               secret_of_host(desired, nqn) != secret_of_host(actual, nqn);
    };
    const auto is_outdated = [&](const auto& wanted) {
        const auto there = actual.connections.find(wanted.first);
        return there != actual.connections.end() &&
               must_reauthenticate(wanted.second, there->second);
    };
    if (std::ranges::any_of(desired.hosts, has_old_secret))
        return SecretProgress::none;
    return std::ranges::any_of(desired.connections, is_outdated) ? SecretProgress::exports
                                                                 : SecretProgress::all;
}

}  // namespace dnvme::plan
