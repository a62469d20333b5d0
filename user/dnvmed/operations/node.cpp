// SPDX-License-Identifier: Apache-2.0
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/uuid.h"
#include "model/places.h"
#include "node_status.h"
#include "operations/afterwards.h"
#include "operations/labels.h"
#include "operations/node_portals.h"

namespace dnvme::daemon {

namespace {

/// Another name would be a node that nobody runs.
Status check_run(const Context& context, const std::string& name) {
    if (name != context.node && !context.statuses.online.contains(name)) {
        return fail(Code::precondition,
                    fmt::format("no daemon on this store runs node '{}', and this one runs '{}': "
                                "start dnvmed there first, see node.name in dnvmed.toml",
                                name, context.node));
    }
    return {};
}

/// A node that was deleted may still have what it built as an owner, and would take that for its
/// own.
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
    for (const v1::Failure& failure : status->second.failures()) {
        if (const v1::Volume* volume = model::find_uuid(context.cluster.volumes, failure.owner())) {
            return fail(
                Code::precondition,
                fmt::format("node '{}' still has parts of volume '{}': mend this, or reboot it: {}",
                            name, volume->name(), failure.message()));
        }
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

/// Those that have a controller there; their members may be elsewhere.
std::vector<std::string> volumes_on(const model::Cluster& cluster, const std::string& node) {
    const model::Places places(cluster);
    std::vector<std::string> names;
    for (const auto& [name, volume] : cluster.volumes) {
        if (places.has_controller_on(volume, node)) {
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
                fmt::format("no active interface has the address {}; 'dnvmectl node set {} "
                            "--portal' corrects a mistake",
                            portal.address(), node.name()));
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
    if (const auto volumes = volumes_on(context.cluster, node->name()); !volumes.empty()) {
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
