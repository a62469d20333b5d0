// SPDX-License-Identifier: Apache-2.0
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/uuid.h"
#include "health/node_status.h"
#include "model/portal_list.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/labels.h"
#include "operations/node/portals.h"

namespace dnvme::daemon {

namespace {

/// Checks that a running daemon has this node name.
Status check_run(const Context& context, const std::string& name) {
    if (name != context.node && !context.statuses.online.contains(name)) {
        return fail(Code::precondition,
                    fmt::format("no daemon on this store runs node '{}' (this daemon runs '{}'): "
                                "start dnvmed on that node first, see node.name in dnvmed.toml",
                                name, context.node));
    }
    return {};
}

/// A deleted node may still have devices that it built as an owner. If it were created again, it
/// would treat them as its own.
Status check_bare(const Context& context, const std::string& name) {
    const auto status = context.statuses.online.find(name);
    if (status == context.statuses.online.end()) {
        return {};
    }
    if (has_identity_mismatch(status->second)) {
        return fail(Code::precondition,
                    fmt::format("the daemon of node '{}' does not recognize the devices on its "
                                "machine: see 'dnvmectl status'",
                                name));
    }
    if (const auto& failures = status->second.failures(); !failures.empty()) {
        return fail(Code::precondition,
                    fmt::format("node '{}' still has devices of earlier volumes: fix this error, "
                                "or reboot the node: {}",
                                name, failures[0].message()));
    }
    return {};
}

v1::Node make_node(const v1::CreateNodeRequest& request) {
    v1::Node node;
    node.set_uuid(make_uuid());
    node.set_name(request.name());
    *node.mutable_portals() = request.portals();
    *node.mutable_labels() = request.labels();
    return node;
}

std::vector<std::string> disks_of(const model::Cluster& cluster, const std::string& node) {
    std::vector<std::string> names;
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.node() == node) {
            names.push_back(name);
        }
    }
    return names;
}

/// The volumes with a controller on @p node. Their members may be on other nodes.
std::vector<std::string> names_of_volumes_on(const model::Cluster& cluster,
                                             const std::string& node) {
    const model::Topology topology(cluster);
    std::vector<std::string> names;
    for (const auto& [name, volume] : cluster.volumes) {
        if (topology.has_controller_on(volume, node)) {
            names.push_back(name);
        }
    }
    return names;
}

}  // namespace

Result<Intent> create_node(const Context& context, const v1::CreateNodeRequest& request) {
    if (auto named = check_new_name(context.cluster.nodes, "node", request.name()); !named) {
        return pass(named.error());
    }
    if (auto run = check_run(context, request.name()); !run) {
        return pass(run.error());
    }
    if (auto bare = check_bare(context, request.name()); !bare) {
        return pass(bare.error());
    }
    v1::Node node = make_node(request);
    if (auto portals = normalize_portals(node); !portals) {
        return pass(portals.error());
    }
    if (auto labels = check_labels(request.labels()); !labels) {
        return pass(labels.error());
    }
    Intent intent;
    for (const v1::Portal& portal : node.portals()) {
        if (lacks_address(context, node.name(), portal)) {
            intent.warnings.push_back(
                fmt::format("no active interface has the address {}; if it is wrong, correct it "
                            "with 'dnvmectl node set {} --portal'",
                            portal.address(), node.name()));
        }
        for (const auto& [name, other] : context.cluster.nodes) {
            if (std::ranges::count(other.portals(), model::portal_text(portal),
                                   model::portal_text)) {
                intent.warnings.push_back(
                    fmt::format("{} is also a portal of node '{}': correct it with 'dnvmectl node "
                                "set {} --portal'",
                                model::portal_text(portal), name, node.name()));
            }
        }
    }
    intent.what = fmt::format("create node '{}'", node.name());
    intent.edits = {node};
    intent.finish = show(node);
    return intent;
}

Result<Intent> delete_node(const Context& context, const v1::DeleteRequest& request) {
    const auto node = find(context.cluster.nodes, "node", request.name());
    if (!node) {
        return pass(node.error());
    }
    if (const auto disks = disks_of(context.cluster, node->name()); !disks.empty()) {
        return fail(Code::precondition, fmt::format("node '{}' has disks: delete them first: {}",
                                                    node->name(), fmt::join(disks, ", ")));
    }
    if (const auto volumes = names_of_volumes_on(context.cluster, node->name()); !volumes.empty()) {
        return fail(Code::precondition,
                    fmt::format("node '{}' has controllers of volumes: delete them first: {}",
                                node->name(), fmt::join(volumes, ", ")));
    }
    Intent intent;
    intent.what = fmt::format("delete node '{}'", node->name());
    intent.edits = {Erase<v1::Node>{*node}};
    return intent;
}

}  // namespace dnvme::daemon
