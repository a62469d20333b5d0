// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "model/frontends.h"
#include "model/names.h"
#include "model/ports.h"
#include "operations/completion.h"
#include "operations/labels.h"
#include "operations/node/portals.h"

namespace dnvme::daemon {

namespace {

Status move_busy_ports(const Context& context, const std::string& node, Intent& intent) {
    model::Cluster cluster = context.cluster;
    std::set<std::string> attached;
    for (const auto& [name, volume] : cluster.volumes) {
        if (!model::first_frontend(cluster, volume).hosts().empty()) {
            attached.insert(name);
        }
    }
    const auto moved =
        model::assign_ports(context.cluster, cluster, {.controllers = attached, .only_on = node});
    if (!moved) {
        return pass(moved.error());
    }
    if (moved->empty()) {
        intent.warnings.emplace_back("no other program uses the port of an attached volume here");
    }
    for (const v1::Volume& volume : *moved) {
        intent.edits.emplace_back(volume);
        intent.warnings.push_back(fmt::format(
            "volume {0} gets a new TCP port: on hosts without discovery, run 'dnvmectl host "
            "connect {0}', or use nvme(1) with the portals from 'dnvmectl volume show {0}'",
            model::name_of_whole(volume)));
    }
    intent.without = offline_nodes(context);
    return {};
}

Status set_port_count(const model::Cluster& cluster, std::uint32_t count, v1::Node& node) {
    if (count == 0 || count > model::kMaxPortOffset + 1) {
        return fail(Code::invalid,
                    fmt::format("a range of {} ports is not possible: expected 1 to {}", count,
                                model::kMaxPortOffset + 1));
    }
    if (const auto used = model::ports_on(cluster, node.name());
        !used.empty() && count <= *used.rbegin()) {
        return fail(Code::precondition,
                    fmt::format("the volumes on node '{}' use ports beyond that range: give at "
                                "least {}, or drain the node first",
                                node.name(), *used.rbegin() + 1));
    }
    node.set_port_count(count);
    return {};
}

Status change_node(const Context& context, const v1::SetNodeRequest& request, v1::Node& node,
                   Intent& intent) {
    if (request.has_port_count()) {
        if (auto set = set_port_count(context.cluster, request.port_count(), node); !set) {
            return set;
        }
    }
    if (changes_portals(request)) {
        // The busy ports of the new portals are not known yet.
        return request.move_busy_ports()
                   ? fail(Code::invalid, "change the portals first, and move busy ports afterwards")
                   : change_portals(context, request, node, intent);
    }
    if (request.move_busy_ports()) {
        return move_busy_ports(context, node.name(), intent);
    }
    if (request.labels().empty() && request.remove().empty() && !request.has_port_count()) {
        return fail(Code::invalid, "nothing to change: specify labels or portals");
    }
    return {};
}

}  // namespace

Result<Intent> set_node(const Context& context, const v1::SetNodeRequest& request) {
    auto node = find(context.cluster.nodes, "node", request.name());
    if (!node) {
        return pass(node.error());
    }
    const std::string of = fmt::format("node '{}'", node->name());
    Intent intent;
    intent.what = "change " + of;
    if (auto changed =
            change_labels(*node->mutable_labels(), of, request.labels(), request.remove())
                .and_then([&] { return change_node(context, request, *node, intent); });
        !changed) {
        return pass(changed.error());
    }
    intent.edits.emplace_back(*node);
    intent.finish = show(*node);
    return intent;
}

}  // namespace dnvme::daemon
