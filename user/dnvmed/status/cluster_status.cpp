// SPDX-License-Identifier: Apache-2.0
#include "status/cluster_status.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "cluster/feature_level.h"
#include "ha/failover.h"
#include "health/health_checks.h"
#include "health/host_paths.h"
#include "health/node_status.h"
#include "model/cluster_keys.h"
#include "model/find_uuid.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/ports.h"
#include "model/redundancy.h"
#include "model/roles.h"
#include "model/tls.h"
#include "model/topology.h"
#include "model/validity.h"
#include "status/damage_report.h"
#include "status/object_info.h"
#include "status/remote_status.h"
#include "status/replica_view.h"
#include "status/scrub_report.h"
#include "status/space.h"
#include "status/view.h"

namespace dnvme::daemon {

namespace {

bool is_right(const v1::VolumeView& view) {
    return view.health() == v1::HEALTH_OK && !view.volume().deleting();
}

v1::NodeView unknown_node(const v1::Node& node) {
    v1::NodeView view;
    *view.mutable_node() = info_of(node);
    view.set_problem("its state cannot be read from the store");
    return view;
}

/// Runs the health checks and adds their findings to a status.
class StatusBuilder {
  public:
    StatusBuilder(const IndexedObservation& index, v1::ClusterStatus& status)
        : index_(index),
          seen_(index.seen()),
          topology_(index.topology()),
          paths_(seen_),
          status_(status) {}

    void check_store();
    void check_node(const v1::NodeView& view);
    void check_disk(const v1::Disk& disk);
    void check_volume(const v1::VolumeView& view);
    /// Whether the volume and its hosts would survive a failure.
    void check_protection(const v1::Volume& volume);

  private:
    void check_failover(const v1::Volume& part);
    void add(const health::Check& check, const std::string& name, const std::string& message,
             std::int64_t since_unix_s = 0) {
        *status_.add_problems() = health::problem(check, name, message, since_unix_s);
    }
    template <class Range>
    void add_all(const Range& problems) {
        status_.mutable_problems()->Add(problems.begin(), problems.end());
    }

    const IndexedObservation& index_;
    const Observation& seen_;
    const model::Topology& topology_;
    const HostPaths paths_;
    v1::ClusterStatus& status_;
};

void StatusBuilder::check_store() {
    constexpr int kSmallestRedundantEtcd = 3;
    const v1::StoreView& store = status_.store();
    if (!store.reachable()) {
        add(health::kStoreUnreachable, "",
            "changes and failovers wait until the store answers: " + store.problem(),
            store.since_unix_s());
        return;
    }
    if (seen_.cluster.nodes.size() < 2) {
        return;
    }
    if (seen_.statuses.leader.empty()) {
        add(health::kNoLeader, "", "no node is the leader, so volumes do not fail over");
    }
    if (store.kind() == "etcd" && store.endpoints_size() < kSmallestRedundantEtcd) {
        add(health::kStoreNotRedundant, "",
            "the store has fewer than 3 etcd members; losing one can prevent all "
            "failovers");
    }
}

void StatusBuilder::check_node(const v1::NodeView& view) {
    const v1::NodeInfo& node = view.node();
    add_all(node_problems(index_, node.name()));
    for (const auto* group : {&seen_.statuses.online, &seen_.statuses.without_modules}) {
        if (group->contains(node.name())) {
            add_all(group->at(node.name()).problems());
        }
    }
    if (node.evacuation().kind() == v1::Evacuation::DRAIN) {
        add(health::kNodeDraining, node.name(),
            fmt::format("volumes that still use the node: {}", view.volume_count()),
            node.evacuation().since_unix_s());
    } else if (node.has_evacuation()) {
        add(health::kNodeMaintenance, node.name(), "the node is in maintenance",
            node.evacuation().since_unix_s());
    }
}

void StatusBuilder::check_disk(const v1::Disk& disk) {
    if (const v1::DiskView view = view_disk(index_, disk); view.health() == v1::HEALTH_DOWN) {
        const v1::FoundDisk* reported = find_disk(seen_.statuses, &disk);
        add(health::kDiskDown, disk.name(), view.problem(),
            reported == nullptr ? 0 : reported->since_unix_s());
    }
    add_all(damage_problems(disk, unix_now()));
}

void StatusBuilder::check_volume(const v1::VolumeView& view) {
    const auto report = [&](const health::Check& check) {
        add(check, view.volume().name(), view.problem(), view.since_unix_s());
    };
    if (view.volume().deleting()) {
        report(health::kVolumeDeleting);
    } else if (view.health() == v1::HEALTH_DOWN) {
        report(health::kVolumeDown);
    } else if (view.health() == v1::HEALTH_DEGRADED) {
        report(health::kVolumeDegraded);
    } else if (view.health() != v1::HEALTH_OK) {
        report(health::kVolumeUnknown);
    }
    if (!view.migration().problem().empty()) {
        add(health::kMigrationStalled, view.volume().name(), view.migration().problem());
    }
    if (view.replicas().empty()) {
        add_all(damage_problems(view));
        add_all(conversion_problems(seen_.cluster, seen_.cluster.volumes.at(view.volume().name())));
        add_all(scrub_problems(seen_.cluster, seen_.cluster.volumes.at(view.volume().name())));
    }
}

void StatusBuilder::check_failover(const v1::Volume& part) {
    if (!model::is_multi_node(part) || model::is_active_active(part) ||
        model::is_invalid(topology_, part)) {
        return;
    }
    if (const std::string why = failover_obstacle(topology_, seen_.statuses, part); !why.empty()) {
        add(health::kFailoverBlocked, part.name(),
            fmt::format("cannot fail over from node {}: {}", topology_.node_of(part), why));
    }
}

void StatusBuilder::check_protection(const v1::Volume& volume) {
    if (volume.deleting() || model::is_invalid(topology_, volume)) {
        return;
    }
    add_all(paths_.problems(volume));
    check_failover(volume);
    const auto legs = index_.legs_of(volume);
    for (const v1::Volume* leg : legs) {
        check_failover(*leg);
    }
    if (model::is_read_only(volume)) {
        return;  // the source volume has the same findings, and is the place to fix them
    }
    const v1::Volume& on_disks = legs.empty() ? volume : *legs.front();
    if (on_disks.redundancy() == v1::REDUNDANCY_NONE) {
        add(health::kVolumeNoRedundancy, volume.name(),
            "there is only one copy, so a disk failure loses data");
    }
    if (seen_.cluster.nodes.size() > 1 && !model::is_multi_node(on_disks)) {
        add(health::kVolumeNoStandby, volume.name(),
            "there is no standby on another node: add one with " +
                model::how_to_get_a_standby(volume));
    }
}

void add_volume_views(const IndexedObservation& index, bool current, StatusBuilder& report,
                      v1::ClusterStatus& status) {
    const Observation& seen = index.seen();
    for (const auto& [name, volume] : seen.cluster.volumes) {
        const model::Replicas replicas =
            volume.has_replica() ? model::replicas_of(seen.cluster, model::listed_name(volume))
                                 : model::Replicas();
        if (model::is_part(volume) || volume.has_copy_of() ||
            (!replicas.empty() && replicas.front() != &volume)) {
            continue;
        }
        const bool is_internal = !model::is_ordinary(volume) && !volume.has_replica();
        status.set_volume_count(status.volume_count() + (is_internal ? 0 : 1));
        if (!current && !index.topology().takes_part(volume, seen.node)) {
            continue;
        }
        v1::VolumeView view =
            replicas.empty() ? view_volume(index, volume) : view_replicated(index, replicas);
        report.check_volume(view);
        if (current && replicas.empty()) {
            report.check_protection(volume);
        }
        if (!is_right(view)) {
            *status.add_volumes() = std::move(view);
        }
    }
}

void add_identity_problems(const Config& config, const Observation& seen, v1::NodeStatus& status) {
    if (seen.last.is_misidentified) {
        *status.add_problems() =
            health::problem(health::kNodeIdentityMismatch, seen.node, seen.last.broken->message());
    }
    if (!config.ignored_name.empty()) {
        *status.add_problems() = health::problem(
            health::kNodeNameIgnored, seen.node,
            fmt::format("the configured name '{}' is ignored because a node cannot be renamed: set "
                        "node.name to '{}' and restart dnvmed",
                        config.ignored_name, seen.node));
    }
}

void add_key_problems(const Observation& seen, v1::NodeStatus& status) {
    const auto own = seen.cluster.node_keys.find(seen.node);
    if (own == seen.cluster.node_keys.end() || !seen.cluster.nodes.contains(seen.node)) {
        return;
    }
    std::set<std::string> missing = model::wrapping_key_ids(seen.cluster);
    std::erase_if(missing, [&](const auto& id) { return own->second.key_ids.contains(id); });
    if (!seen.key_failure.empty()) {
        *status.add_problems() =
            health::problem(health::kClusterKeyMissing, seen.node, seen.key_failure);
    } else if (!missing.empty()) {
        *status.add_problems() = health::problem(
            health::kClusterKeyMissing, seen.node,
            fmt::format("it does not have the cluster key {}: start a node that has it, or restore "
                        "cluster.key from your copy",
                        fmt::join(missing, ", ")));
    }
    if (const std::string& why = own->second.no_authentication;
        !why.empty() && seen.cluster.nodes.size() > 1) {
        *status.add_problems() =
            health::problem(health::kNodeUnauthenticated, seen.node,
                            "its connections with other nodes are not authenticated: " + why);
    }
    if (const std::string& why = own->second.no_tls;
        !why.empty() && model::has_volume_with_tls(seen.cluster, seen.node)) {
        *status.add_problems() =
            health::problem(health::kTlsUnavailable, seen.node,
                            "it has volumes with TLS, and cannot make new connections: " + why);
    }
}

void add_grown_disks(const Observation& seen, v1::NodeStatus& status) {
    for (const sys::BlockDevice& device : seen.disks.usable) {
        const v1::Disk* disk = model::find_uuid(seen.cluster.disks, device.label_uuid);
        if (disk != nullptr && device.size_bytes > disk->size_bytes()) {
            *status.add_problems() = health::problem(
                health::kDiskGrown, disk->name(),
                fmt::format("{} has grown by {}, which is not recorded yet", device.path,
                            format_size(device.size_bytes - disk->size_bytes())));
        }
    }
}

/// The message has no count, so that it does not change with every volume.
void add_low_ports(const Observation& seen, v1::NodeStatus& status) {
    constexpr std::size_t kWarningPercent = 90;
    const auto node = seen.cluster.nodes.find(seen.node);
    if (node == seen.cluster.nodes.end()) {
        return;
    }
    const std::size_t count = model::port_count(node->second);
    if (model::ports_on(seen.cluster, seen.node).size() * 100 >= count * kWarningPercent) {
        *status.add_problems() = health::problem(
            health::kNodePortsLow, seen.node,
            fmt::format("at least {}% of its {} TCP ports are in use: open more in the firewall, "
                        "and run 'dnvmectl node set {} --port-count N'",
                        kWarningPercent, count, seen.node));
    }
}

}  // namespace

v1::StoreView view_store(const StoreConfig& config,
                         const std::optional<StoreHealth::Outage>& outage) {
    v1::StoreView view;
    view.set_kind(config.kind);
    if (config.kind == "etcd") {
        const auto endpoints = config.present_endpoints();
        view.mutable_endpoints()->Assign(endpoints.begin(), endpoints.end());
    } else {
        view.add_endpoints(config.path);
    }
    view.set_reachable(!outage);
    if (outage) {
        view.set_since_unix_s(outage->since_unix_s);
        view.set_problem(outage->why);
    }
    return view;
}

void add_seen(const Observation& seen, bool current, v1::ClusterStatus& status) {
    status.set_cluster_uuid(seen.cluster.self.uuid());
    status.set_leader(current ? seen.statuses.leader : "");
    const IndexedObservation index(seen);
    StatusBuilder report(index, status);
    report.check_store();
    for (const auto& [name, node] : seen.cluster.nodes) {
        if (current || name == seen.node) {
            report.check_node(*status.add_nodes() = view_node(index, node));
        } else {
            *status.add_nodes() = unknown_node(node);
        }
    }
    for (const auto& [name, reported] : seen.statuses.online) {
        // A daemon with the wrong name or store has no node record.
        if (!seen.cluster.nodes.contains(name)) {
            status.mutable_problems()->MergeFrom(reported.problems());
        }
    }
    for (const auto& [name, disk] : seen.cluster.disks) {
        if (current || disk.node() == seen.node) {
            report.check_disk(disk);
        }
    }
    add_volume_views(index, current, report, status);
    if (current) {
        *status.mutable_feature_level() = view_feature_level(seen.cluster, seen.statuses);
        const health::Problems found = space_problems(index);
        status.mutable_problems()->Add(found.begin(), found.end());
    }
    std::ranges::stable_sort(*status.mutable_problems(), std::greater(), &v1::Problem::severity);
}

void add_local_problems(const Config& config, const Observation& seen, v1::NodeStatus& status) {
    add_identity_problems(config, seen, status);
    add_grown_disks(seen, status);
    add_key_problems(seen, status);
    add_low_ports(seen, status);
    if (!config.automatic && seen.cluster.nodes.size() > 1) {
        *status.add_problems() = health::problem(health::kFailoverDisabled, seen.node,
                                                 "failover.automatic is false, so volumes do not "
                                                 "fail over while this node is the leader");
    }
    for (const auto& [name, head] : seen.cluster.heads) {
        const v1::HeadView view = view_head(seen, head);
        if (view.health() == v1::HEALTH_DOWN) {
            *status.add_problems() =
                health::problem(health::kHeadDown, name,
                                view.problem().empty() ? "no path is active" : view.problem());
        } else if (view.health() == v1::HEALTH_DEGRADED) {
            *status.add_problems() = health::problem(health::kHeadDegraded, name, view.problem());
        }
    }
}

}  // namespace dnvme::daemon
