// SPDX-License-Identifier: Apache-2.0
#include "status/view.h"

#include <algorithm>

#include <fmt/format.h>

#include "agent/failure_scopes.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/layout.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/ports.h"
#include "model/replicas.h"
#include "model/topology.h"
#include "scheduler/cluster_inventory.h"
#include "status/damage_report.h"
#include "status/flatten_progress.h"
#include "status/migration_view.h"
#include "status/object_info.h"
#include "status/remote_status.h"
#include "status/scrub_report.h"
#include "status/space.h"

namespace dnvme::daemon {

namespace {

/// Adds the portals of this controller. See Volume.port_offset.
void add_portals(const v1::Node* node, const v1::Controller& controller, v1::ControllerView& view) {
    if (node == nullptr) {
        return;
    }
    for (v1::Portal portal : node->portals()) {
        portal.set_port(portal.port() + controller.port_offset());
        *view.add_portals() = portal;
    }
}

/// Returns null if there is no such node.
const v1::Node* find_node(const model::Cluster& cluster, const std::string& name) {
    const auto node = cluster.nodes.find(name);
    return node == cluster.nodes.end() ? nullptr : &node->second;
}

void add_controllers(const IndexedObservation& index, const v1::Volume& volume,
                     v1::VolumeView& view) {
    const model::Cluster& cluster = index.seen().cluster;
    const model::Topology& topology = index.topology();
    for (const v1::Volume* frontend : model::frontends_of(cluster, volume)) {
        std::uint32_t number = 0;
        for (const auto& controller : model::controllers_of(*frontend)) {
            const std::string node = topology.node_of(*frontend, number);
            const bool serves = number == frontend->owner() && !frontend->fenced();
            v1::ControllerView& added = *view.add_controllers();
            added.set_number(model::frontend_number(*frontend) + number);
            added.set_role(serves ? v1::ROLE_ACTIVE : v1::ROLE_STANDBY);
            added.set_subsystem_nqn(model::exported_nqn(*frontend, controller));
            added.set_node(node);
            add_portals(find_node(cluster, node), controller, added);
            ++number;
        }
    }
    for (const auto& foreign : volume.migration().peer().controllers()) {
        const auto number = static_cast<std::uint32_t>(view.controllers_size());
        v1::ControllerView& added = *view.add_controllers();
        added.set_number(number);
        added.set_role(v1::ROLE_STANDBY);
        added.set_subsystem_nqn(view.controllers(0).subsystem_nqn());
        added.set_node(foreign.node());
        *added.mutable_portals() = foreign.portals();
        added.set_in_other_cluster(true);
    }
}

/// Chooses the nodes by rendezvous hashing, and drained nodes last. Their portals are used in turn,
/// so that discovery survives the loss of a network. A host with digests gets none, because
/// nvme-cli omits the digests when it reacts to a change notice.
void add_discovery(const model::Cluster& cluster, v1::HostView& view) {
    constexpr std::size_t kDiscoveryNodes = 3;
    if (view.host().digests()) {
        return;
    }
    std::map<std::tuple<bool, std::size_t, std::string>, const v1::Node*> ranked;
    for (const auto& [name, node] : cluster.nodes) {
        if (!node.portals().empty()) {
            ranked[{node.evacuation().kind() == v1::Evacuation::DRAIN,
                    std::hash<std::string>()(view.host().uuid() + node.uuid()), name}] = &node;
        }
    }
    std::map<std::string, const v1::Node*> chosen;
    for (const auto& [rank, node] : ranked) {
        if (chosen.size() < kDiscoveryNodes) {
            chosen[node->name()] = node;
        }
    }
    for (const auto& [name, node] : chosen) {
        v1::Portal portal = node->portals(view.discovery_size() % node->portals_size());
        portal.set_port(model::kDiscoveryPort);
        *view.add_discovery() = portal;
    }
}

std::string path_problem(const Observation& seen, const std::string& dir, const v1::PathView& path,
                         bool is_by_subsystem) {
    if (auto failed = seen.last.of({FailureScopes::of_path(dir, path.name())}); !failed) {
        return failed.error().message();
    }
    if (path.device().empty()) {
        return std::string("its device is missing: check that the host is connected") +
               (is_by_subsystem ? ", and that nvme_core.multipath is N" : "");
    }
    if (path.state() == "failed" || path.state() == "gone") {
        return fmt::format("{} does not respond correctly: see the kernel log", path.device());
    }
    return {};
}

v1::PathView view_path(const Observation& seen, const v1::Head& head, const v1::Path& path) {
    const std::string dir = model::head_dir(head.uuid());
    v1::PathView view;
    view.set_name(path.name());
    view.set_priority(path.priority());
    if (const auto device = seen.paths.find({head.uuid(), path.name()});
        device != seen.paths.end()) {
        view.set_device(device->second);
    }
    if (const auto kernel = seen.heads.find(dir); kernel != seen.heads.end()) {
        if (const auto status = kernel->second.paths.find(path.name());
            status != kernel->second.paths.end()) {
            view.set_state(status->second.state);
            view.set_errors(status->second.errors);
            view.set_identity(status->second.identity);
        }
    }
    view.set_problem(path_problem(seen, dir, view, !path.subsystem_nqn().empty()));
    return view;
}

/// The problem of the head itself, or else that of its first failed path.
std::string head_problem(const Observation& seen, const v1::HeadView& view) {
    const std::string dir = model::head_dir(view.head().uuid());
    if (auto failed = seen.last.of({dir, model::head_module}); !failed) {
        return failed.error().message();
    }
    if (view.head().deleting()) {
        return "is being deleted";
    }
    if (view.paths().empty()) {
        return "it has no path: add one with 'dnvmectl path create'";
    }
    for (const auto& path : view.paths()) {
        if (!path.problem().empty()) {
            return fmt::format("path {}: {}", path.name(), path.problem());
        }
    }
    return {};
}

v1::Health head_health(const v1::HeadView& view) {
    if (view.state() != "up" && view.state() != "fence-pending") {
        return v1::HEALTH_DOWN;
    }
    return view.problem().empty() ? v1::HEALTH_OK : v1::HEALTH_DEGRADED;
}

void add_status(const sys::HeadStatus& status, v1::HeadView& view) {
    view.set_disk(status.disk.empty() ? "" : "/dev/" + status.disk);
    view.set_state(status.state);
    view.set_active_path(status.active_path);
    view.set_queued(status.queued);
    view.set_failovers(status.failovers);
    view.set_epoch(status.epoch);
}

}  // namespace

v1::HeadView view_head(const Observation& seen, const v1::Head& head) {
    v1::HeadView view;
    *view.mutable_head() = info_of(head);
    if (head.node() != seen.node) {
        view.set_health(v1::HEALTH_UNKNOWN);
        view.set_problem(
            fmt::format("it is on node '{}': run the command on that node", head.node()));
        return view;
    }
    if (const auto status = seen.heads.find(model::head_dir(head.uuid()));
        status != seen.heads.end()) {
        add_status(status->second, view);
    }
    for (const auto& path : head.paths()) {
        *view.add_paths() = view_path(seen, head, path);
    }
    view.set_problem(head_problem(seen, view));
    view.set_health(head_health(view));
    return view;
}

v1::NodeView view_node(const IndexedObservation& index, const v1::Node& node) {
    v1::NodeView view;
    *view.mutable_node() = info_of(node);
    view_registration(index, node.name(), view);
    view.set_volume_count(static_cast<std::uint32_t>(index.volumes_of(node.name()).size()));
    const auto& keys = index.seen().cluster.node_keys;
    view.set_lacks_dhchap(keys.contains(node.name()) && keys.at(node.name()).lacks_dhchap);
    return view;
}

v1::DiskView view_disk(const IndexedObservation& index, const v1::Disk& disk) {
    const Observation& seen = index.seen();
    v1::DiskView view;
    *view.mutable_disk() = info_of(disk);
    view.set_free_bytes(plan::free_bytes(seen.cluster, disk));
    *view.mutable_space() = disk_space(index, disk);
    if (disk.node() != seen.node) {
        view_remote_disk(seen, disk, view);
        return view;
    }
    view.set_current_path(seen.disks.path_of(disk.uuid()));
    view.set_problem(seen.disks.fault_reason_of(disk.uuid()));
    if (std::string why = seen.disks.why_withheld(disk); !why.empty()) {
        view.set_problem(std::move(why));
    } else if (view.current_path().empty()) {
        view.set_problem(missing_words(seen, disk));
    }
    view.set_health(view.problem().empty() ? v1::HEALTH_OK : v1::HEALTH_DOWN);
    return view;
}

v1::VolumeView view_volume(const IndexedObservation& index, const v1::Volume& volume) {
    const Observation& seen = index.seen();
    v1::VolumeView view;
    *view.mutable_volume() = info_of(volume);
    const VolumeState state = volume_state(index, volume);
    view.set_health(state.health);
    view.set_problem(state.problem);
    view.set_since_unix_s(state.since_unix_s);
    view.mutable_rebuilds()->Assign(state.rebuilds.begin(), state.rebuilds.end());
    if (state.resumption.ByteSizeLong() != 0) {
        *view.mutable_resumption() = state.resumption;
    }
    if (auto summary = view_scrub(seen.cluster, volume)) {
        *view.mutable_scrub() = std::move(*summary);
    }
    if (auto damage = view_damage(seen.cluster, volume)) {
        *view.mutable_damage() = std::move(*damage);
    }
    add_controllers(index, volume, view);
    add_space(index, volume, view);
    if (volume.has_migration()) {
        *view.mutable_migration() = view_migration(index, volume);
    }
    if (auto progress = flatten_progress(index, volume)) {
        view.set_flattened_bytes(progress->copied_bytes);
        view.set_flatten_problem(std::move(progress->problem));
    }
    view.set_subsystem_nqn(model::exported_nqn(volume, model::controllers_of(volume).front()));
    for (const v1::ControllerView& controller : view.controllers()) {
        if (controller.role() == v1::ROLE_ACTIVE) {
            view.set_subsystem_nqn(controller.subsystem_nqn());
            view.mutable_portals()->MergeFrom(controller.portals());
        }
    }
    for (const v1::Volume* leg : index.legs_of(volume)) {
        *view.add_legs() = view_volume(index, *leg);
    }
    if (state.preallocation_left_bytes) {
        view.set_preallocation_left_bytes(*state.preallocation_left_bytes);
    } else if (std::ranges::all_of(view.legs(), &v1::VolumeView::has_preallocation_left_bytes)) {
        for (const v1::VolumeView& leg : view.legs()) {
            view.set_preallocation_left_bytes(view.preallocation_left_bytes() +
                                              leg.preallocation_left_bytes());
        }
    }
    return view;
}

v1::HostView view_host(const model::Cluster& cluster, const v1::Host& host) {
    v1::HostView view;
    *view.mutable_host() = info_of(host);
    std::map<std::string, bool> is_detaching;
    for (const auto& name : volumes_of(cluster, host.name())) {
        const v1::Volume& volume = cluster.volumes.at(name);
        is_detaching[model::listed_name(volume)] |= model::is_detaching(volume, host.name());
    }
    for (const auto& [name, detaching] : is_detaching) {
        view.add_volumes(name);
        if (detaching) {
            view.add_detaching_volumes(name);
        }
    }
    add_discovery(cluster, view);
    return view;
}

std::vector<std::string> volumes_of(const model::Cluster& cluster, const std::string& host) {
    std::vector<std::string> names;
    for (const auto& [name, volume] : cluster.volumes) {
        if (std::ranges::find(volume.hosts(), host) != volume.hosts().end()) {
            names.push_back(name);
        }
    }
    return names;
}

}  // namespace dnvme::daemon
