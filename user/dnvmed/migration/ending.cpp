// SPDX-License-Identifier: Apache-2.0
#include "migration/ending.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/names.h"
#include "model/topology.h"

namespace dnvme::daemon {
namespace {

void wait_for_no_node(const model::Cluster& cluster, Intent& intent) {
    for (const auto& [name, node] : cluster.nodes) {
        intent.without.insert(name);
    }
    intent.owners.clear();
    intent.needs.clear();
    intent.is_awaited = false;
    intent.is_recorded = nullptr;
    intent.finish = nullptr;
    intent.undo = nullptr;
}

}  // namespace

Intent record_migration(const Context& context, v1::Volume volume, std::string what) {
    Intent intent;
    intent.what = std::move(what);
    intent.edits = {std::move(volume)};
    wait_for_no_node(context.cluster, intent);
    return intent;
}

/// Waits until the owner has stopped using the link, because the other cluster then removes it.
Intent keep_volume(const Context& context, v1::Volume volume) {
    const std::string owner = model::Topology(context.cluster).node_of(volume);
    volume.clear_migration();
    std::string what = fmt::format("end the migration of volume '{}'", volume.name());
    Intent intent = record_migration(context, std::move(volume), std::move(what));
    if (context.statuses.online.contains(owner)) {
        intent.without.erase(owner);
    }
    return intent;
}

/// The hosts lose their access in the same transaction, so this copy is never served again.
Result<Intent> drop_volume(const Context& context, const v1::Volume& volume) {
    model::Cluster cluster = context.cluster;
    v1::Volume& dropped = cluster.volumes.at(volume.name());
    dropped.clear_migration();
    dropped.clear_hosts();
    dropped.clear_detaching_hosts();
    v1::DeleteRequest request;
    request.set_name(volume.name());
    auto intent = delete_volume(context.with(cluster), request);
    if (intent) {
        wait_for_no_node(cluster, *intent);
    }
    return intent;
}

Status check_side(const v1::MigrationSide& side) {
    const auto is_link = [](const std::string& uuid) { return uuid.empty() || is_uuid(uuid); };
    if (!is_link(side.link()) || !is_link(side.exported_link())) {
        return fail(Code::invalid, "the state of the other cluster has an invalid link");
    }
    for (const v1::MigrationSide::Controller& controller : side.controllers()) {
        for (const v1::Portal& portal : controller.portals()) {
            if (auto valid = model::check_portal(portal.address(), portal.port()); !valid) {
                return valid;
            }
        }
    }
    return side.has_link_portal()
               ? model::check_portal(side.link_portal().address(), side.link_portal().port())
               : Status();
}

bool can_authenticate(const model::Cluster& cluster, const v1::Volume& volume) {
    return std::ranges::none_of(
        model::Topology(cluster).controller_nodes(volume), [&](const std::string& node) {
            const auto keys = cluster.node_keys.find(node);
            return keys != cluster.node_keys.end() && keys->second.lacks_dhchap;
        });
}

}  // namespace dnvme::daemon
