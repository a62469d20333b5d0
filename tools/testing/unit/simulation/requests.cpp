// SPDX-License-Identifier: Apache-2.0
#include "requests.h"

#include <array>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "chance.h"
#include "model/find_uuid.h"
#include "planner_for.h"

namespace dnvme::lives {
namespace {

using daemon::Planner;

constexpr const char* kHost = "h1";
using model::kGiB;

template <class Request>
Planner bind(const char* words,
             Result<daemon::Intent> (*verb)(const daemon::Context&, const Request&),
             const Request& request) {
    spdlog::info("* {} {}", words, request.ShortDebugString());
    return daemon::planner_for(verb, request);
}

v1::AttachRequest attachment(const std::string& volume) {
    v1::AttachRequest request;
    request.set_volume(volume);
    request.set_host(kHost);
    return request;
}

Planner activate(const v1::Volume& volume) {
    v1::ActivateVolumeRequest request;
    request.set_volume(volume.name());
    request.set_controller(below(static_cast<std::size_t>(volume.standbys_size()) + 1));
    request.set_force(one_in(3));
    return bind("activate", daemon::activate_volume, request);
}

Planner set_numbers(const std::string& volume, bool of_controllers) {
    v1::SetVolumeRequest request;
    request.set_name(volume);
    if (of_controllers && !one_in(3))
        request.set_controllers(2 + below(2));
    else
        request.set_standbys(below(3));
    return bind("set", daemon::set_volume, request);
}

Planner replace_disk(const model::Cluster& cluster, const v1::Volume& volume) {
    const std::string& used = one_of(one_of(volume.legs()).members()).disk_uuid();
    v1::ReplaceDiskRequest request;
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.uuid() == used)
            request.set_name(name);
    }
    request.set_with(one_of(cluster.disks).first);
    return bind("replace", daemon::replace_disk, request);
}

Planner drain(const std::string& node, bool cancel) {
    v1::DrainNodeRequest request;
    request.set_name(node);
    request.set_cancel(cancel);
    return bind("drain", daemon::drain_node, request);
}

Planner about_node(const model::Cluster& cluster) {
    for (const auto& [name, node] : cluster.nodes) {
        if (node.has_evacuation())
            return one_in(2) ? cancel_drain(name) : set_maintenance(name, false);
    }
    const std::string& node = one_of(cluster.nodes).first;
    return one_in(2) ? drain(node, false) : set_maintenance(node, true);
}

}  // namespace

Planner create_node(const std::string& name, const std::string& address) {
    v1::CreateNodeRequest request;
    request.set_name(name);
    v1::Portal* portal = request.add_portals();
    portal->set_address(address);
    portal->set_port(4420);
    return bind("create node", daemon::create_node, request);
}

Planner create_disk(const std::string& name, const std::string& path) {
    v1::CreateDiskRequest request;
    request.set_name(name);
    request.set_path(path);
    return bind("create disk", daemon::create_disk, request);
}

Planner create_host() {
    v1::CreateHostRequest request;
    request.set_name(kHost);
    request.set_nqn(kHostNqn);
    return bind("create host", daemon::create_host, request);
}

Planner create_volume(const std::string& name) {
    constexpr std::array kRedundancies{v1::REDUNDANCY_NONE, v1::REDUNDANCY_RAID1,
                                       v1::REDUNDANCY_RAID1, v1::REDUNDANCY_RAID5,
                                       v1::REDUNDANCY_RAID10};
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_size_bytes(64 * kGiB);
    request.set_redundancy(one_of(kRedundancies));
    if (request.redundancy() == v1::REDUNDANCY_RAID1 && one_in(3))
        request.set_members(3);
    request.set_standbys(one_in(6) ? 0 : 1 + below(2));
    request.set_thin(one_in(3));
    request.set_actives(one_in(3) ? 2 : 1);
    request.set_legs(std::max(request.actives(), one_in(4) ? 2U : 1U));
    if (request.actives() > 1 && one_in(2))
        request.set_mode(v1::MODE_ACTIVE_ACTIVE);
    const Planner plain = bind("create", daemon::create_volume, request);
    request.set_encrypt(true);
    return {.plan =
                [plain, request](const daemon::Context& context) {
                    return context.cluster.key_ring ? daemon::create_volume(context, request)
                                                    : plain.plan(context);
                },
            .scope = plain.scope};
}

Planner attach(const std::string& volume) {
    return {.plan =
                [volume](const daemon::Context& context) {
                    v1::AttachRequest request = attachment(volume);
                    const auto record = context.cluster.volumes.find(volume);
                    if (record != context.cluster.volumes.end() &&
                        model::is_active_active(record->second))
                        request.set_retries(v1::RETRIES_ASK);
                    return bind("attach", daemon::attach_volume, request).plan(context);
                },
            .scope = {.names = {volume}}};
}

Planner delete_volume(const std::string& volume) {
    v1::DeleteRequest request;
    request.set_name(volume);
    return bind("delete", daemon::delete_volume, request);
}

Planner resize(const std::string& volume, std::uint64_t add_bytes) {
    v1::ResizeVolumeRequest request;
    request.set_name(volume);
    request.set_add_bytes(add_bytes);
    return bind("resize", daemon::resize_volume, request);
}

Planner cancel_drain(const std::string& node) {
    return drain(node, true);
}

Planner set_maintenance(const std::string& node, bool on) {
    v1::SetMaintenanceRequest request;
    request.set_name(node);
    request.set_on(on);
    return bind("maintenance", daemon::set_maintenance, request);
}

Planner trust_parity(const v1::Volume& volume) {
    v1::ActivateVolumeRequest request;
    request.set_volume(volume.name());
    request.set_controller(volume.owner());
    request.set_force_stale(true);
    return bind("activate", daemon::activate_volume, request);
}

Planner detach(const std::string& volume) {
    return bind("detach", daemon::detach_volume, attachment(volume));
}

Planner set_rebuild_rate(const std::string& volume) {
    v1::SetVolumeRequest request;
    request.set_name(volume);
    request.set_rebuild_bytes_per_s(below(3) * kGiB);
    return bind("set", daemon::set_volume, request);
}

Planner create_snapshot(const std::vector<std::string>& volumes, const std::string& name) {
    v1::CreateSnapshotRequest request;
    request.mutable_volumes()->Assign(volumes.begin(), volumes.end());
    request.set_name(name);
    return bind("snapshot", daemon::create_snapshot, request);
}

Planner delete_snapshot(const std::string& snapshot) {
    v1::DeleteRequest request;
    request.set_name(snapshot);
    return bind("delete snapshot", daemon::delete_snapshot, request);
}

Planner clone(const std::string& name, const std::string& source, std::uint64_t size_bytes) {
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_source(source);
    request.set_size_bytes(size_bytes);
    return bind("clone", daemon::create_volume, request);
}

Planner revert(const std::string& volume, const std::string& snapshot) {
    v1::RevertVolumeRequest request;
    request.set_volume(volume);
    request.set_snapshot(snapshot);
    return bind("revert", daemon::revert_volume, request);
}

Planner flatten(const std::string& volume, v1::Redundancy redundancy) {
    v1::FlattenVolumeRequest request;
    request.set_name(volume);
    request.set_redundancy(redundancy);
    return bind("flatten", daemon::flatten_volume, request);
}

Planner cancel_flatten(const std::string& volume) {
    v1::FlattenVolumeRequest request;
    request.set_name(volume);
    request.set_cancel(true);
    return bind("flatten", daemon::flatten_volume, request);
}

Planner any_flatten_request(const model::Cluster& cluster) {
    const std::string name = one_in(4) ? "c2" : "c1";
    const auto found = cluster.volumes.find(name);
    if (found == cluster.volumes.end())
        return clone(name, "v1");
    if (found->second.hosts().empty() && one_in(2))
        return attach(name);
    if (one_in(6))
        return cancel_flatten(name);
    constexpr std::array kLevels{v1::REDUNDANCY_UNSPECIFIED, v1::REDUNDANCY_NONE,
                                 v1::REDUNDANCY_RAID1};
    return flatten(name, one_of(kLevels));
}

Planner any_snapshot_request(const model::Cluster& cluster) {
    if (cluster.volumes.empty())
        return create_volume("v1");
    const std::string volume = model::name_of_whole(one_of(cluster.volumes).second);
    if (cluster.snapshots.empty() || one_in(4)) {
        const std::string other = model::name_of_whole(one_of(cluster.volumes).second);
        if (one_in(4))
            return clone("c1", volume);
        return create_snapshot(other == volume ? std::vector{volume} : std::vector{volume, other},
                               one_in(2) ? "s1" : "s2");
    }
    const v1::Snapshot& snapshot = one_of(cluster.snapshots).second;
    const v1::Volume* source = model::find_uuid(cluster.volumes, snapshot.volume_uuid());
    switch (below(5)) {
        case 0:
            return delete_snapshot(snapshot.name());
        case 1:
            if (cluster.volumes.contains("c1"))
                return attach("c1");
            return clone("c1", snapshot.name(), snapshot.size_bytes() + below(2) * kGiB);
        case 2:
            return cluster.volumes.contains(snapshot.name()) ? detach(snapshot.name())
                                                             : attach(snapshot.name());
        default:
            if (source == nullptr || !source->hosts().empty())
                return detach(source == nullptr ? volume : source->name());
            return one_in(4) ? delete_volume(source->name())
                             : revert(source->name(), snapshot.name());
    }
}

Planner any_request(const model::Cluster& cluster, bool changes_controllers) {
    if (cluster.volumes.empty())
        return create_volume("v1");
    const v1::Volume& part = one_of(cluster.volumes).second;
    const std::string volume = model::name_of_whole(part);
    switch (below(8)) {
        case 0:
            return resize(volume, kGiB);
        case 1:
            return set_numbers(volume, changes_controllers && model::is_part(part));
        case 2:
            return replace_disk(cluster, part);
        case 3:
            return about_node(cluster);
        case 4:
            if (cluster.volumes.contains(volume) && cluster.volumes.at(volume).hosts().empty())
                return one_in(3) ? delete_volume(volume) : attach(volume);
            return one_in(2) ? detach(volume) : create_volume("v2");
        default:
            return activate(part);
    }
}

}  // namespace dnvme::lives
