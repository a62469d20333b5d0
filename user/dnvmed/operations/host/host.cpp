// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/uuid.h"
#include "model/cluster_keys.h"
#include "model/feature_level.h"
#include "model/frontends.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/keys.h"
#include "operations/remote_nodes.h"
#include "status/view.h"

namespace dnvme::daemon {

namespace {

Status check_new_nqn(const model::Cluster& cluster, const std::string& nqn) {
    if (auto formed = model::check_nqn(nqn); !formed) {
        return formed;
    }
    for (const auto& [name, host] : cluster.hosts) {
        if (host.nqn() == nqn) {
            return fail(Code::exists, fmt::format("host '{}' already has the NQN {}", name, nqn));
        }
    }
    for (const auto& [name, node] : cluster.nodes) {
        if (model::node_nqn(node.uuid()) == nqn) {
            return fail(Code::exists, fmt::format("node '{}' already has the NQN {}", name, nqn));
        }
    }
    return {};
}

Status give_new_secret(const model::Cluster& cluster, v1::Host& host) {
    return model::new_wrapped_key(cluster, keys::kDhchapKeyBytes, host.uuid())
        .map([&](v1::WrappedKey secret) { *host.mutable_secret() = std::move(secret); });
}

Status set_digests(const model::Cluster& cluster, bool digests, v1::Host& host) {
    if (digests && model::feature_level(cluster.self) < model::kHostDigestLevel) {
        return fail(Code::precondition,
                    fmt::format("digests for hosts need feature level {}: upgrade all nodes first",
                                model::kHostDigestLevel));
    }
    host.set_digests(digests);
    return {};
}

Status check_host_change(const v1::Host& host, const v1::SetHostRequest& request) {
    if (request.has_authenticate() == request.rotate_secret() &&
        (request.rotate_secret() || !request.has_digests())) {
        return fail(Code::invalid, "either turn authentication on or off, or rotate the secret");
    }
    if (request.rotate_secret() && !host.has_secret()) {
        return fail(Code::precondition,
                    fmt::format("host '{0}' has no secret: create one with 'dnvmectl host set {0} "
                                "--authenticate'",
                                host.name()));
    }
    return check_not_deleting("host", host);
}

/// The kernel of a node whose daemon is down may still serve the host, with the old secret.
Status check_controllers_online(const Context& context, const v1::Host& host) {
    const model::Topology topology(context.cluster);
    std::set<std::string> nodes;
    for (const std::string& name : volumes_of(context.cluster, host.name())) {
        for (const v1::Volume* frontend :
             model::frontends_of(context.cluster, context.cluster.volumes.at(name))) {
            nodes.merge(topology.controller_nodes(*frontend));
        }
    }
    nodes.erase(context.node);
    return check_online(nodes, context.statuses);
}

}  // namespace

Result<Intent> create_host(const Context& context, const v1::CreateHostRequest& request) {
    if (auto named = check_new_name(context.cluster.hosts, "host", request.name()); !named) {
        return pass(named.error());
    }
    if (auto fresh = check_new_nqn(context.cluster, request.nqn()); !fresh) {
        return pass(fresh.error());
    }
    v1::Host host;
    host.set_uuid(make_uuid());
    host.set_name(request.name());
    host.set_nqn(request.nqn());
    if (auto given = request.authenticate() ? give_new_secret(context.cluster, host) : Status();
        !given) {
        return pass(given.error());
    }
    if (auto set = set_digests(context.cluster, request.digests(), host); !set) {
        return pass(set.error());
    }
    Intent intent;
    intent.what = fmt::format("create host '{}'", host.name());
    intent.edits = {host};
    intent.finish = show(host);
    return intent;
}

Result<Intent> set_host(const Context& context, const v1::SetHostRequest& request) {
    auto host = find(context.cluster.hosts, "host", request.name());
    if (!host) {
        return pass(host.error());
    }
    if (auto valid = check_host_change(*host, request); !valid) {
        return pass(valid.error());
    }
    Intent intent;
    intent.what = fmt::format("change host '{}'", host->name());
    if (request.rotate_secret() || (request.authenticate() && !host->has_secret())) {
        if (auto given = check_controllers_online(context, *host).and_then([&] {
                return give_new_secret(context.cluster, *host);
            });
            !given) {
            return pass(given.error());
        }
        if (!volumes_of(context.cluster, host->name()).empty()) {
            intent.warnings.push_back(fmt::format(
                "host '{}' loses each path that reconnects before the host has the new secret",
                host->name()));
        }
    } else if (request.has_authenticate() && !request.authenticate()) {
        host->clear_secret();
    }
    if (request.has_digests() && request.digests() != host->digests()) {
        if (auto set = set_digests(context.cluster, request.digests(), *host); !set) {
            return pass(set.error());
        }
        if (!volumes_of(context.cluster, host->name()).empty()) {
            intent.warnings.emplace_back(
                "existing connections do not change: on the host, run 'dnvmectl host disconnect' "
                "and 'dnvmectl host connect' for each volume, or reboot");
        }
    }
    for (const std::string& name : volumes_of(context.cluster, host->name())) {
        const v1::Volume& volume = context.cluster.volumes.at(name);
        if (auto able = check_authenticates(context.cluster, volume, *host);
            !able && !request.rotate_secret()) {
            return pass(able.error());
        }
    }
    intent.edits = {*host};
    intent.owners = {host->nqn()};
    intent.finish = show(*host);
    return intent;
}

Result<Intent> set_up_host(const Context& context, const v1::SetUpHostRequest& request) {
    return find(context.cluster.hosts, "host", request.name()).map([&](v1::Host host) {
        host.set_is_set_up(model::feature_level(context.cluster.self) >= model::kHostSetupLevel);
        Intent intent;
        intent.what = fmt::format("record the set-up of host '{}'", host.name());
        intent.edits = {host};
        // No device changes, so there is nothing to wait for.
        for (const auto& [name, node] : context.cluster.nodes) {
            intent.without.insert(name);
        }
        intent.finish = show(host);
        return intent;
    });
}

Result<Intent> delete_host(const Context& context, const v1::DeleteRequest& request) {
    auto host = find(context.cluster.hosts, "host", request.name());
    if (!host) {
        return pass(host.error());
    }
    if (const auto volumes = volumes_of(context.cluster, host->name()); !volumes.empty()) {
        return fail(Code::precondition,
                    fmt::format("host '{}' is attached to volumes: detach them first: {}",
                                host->name(), fmt::join(volumes, ", ")));
    }
    host->set_deleting(true);
    Intent intent;
    intent.what = fmt::format("delete host '{}'", host->name());
    intent.edits = {*host};
    intent.owners = {host->nqn(), host->uuid()};
    intent.finish = [name = host->name()](const Observation& seen) {
        return check_gone(seen.cluster.hosts, name);
    };
    return intent;
}

}  // namespace dnvme::daemon
