// SPDX-License-Identifier: Apache-2.0
#include "health/node_status.h"

#include <algorithm>

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "base/unix_time.h"
#include "health/host_paths.h"
#include "health/usage.h"
#include "health/volume_health.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/names.h"
#include "model/topology.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/thin/thin.h"
#include "plan/policy/preallocation.h"
#include "plan/state/portals.h"

namespace dnvme::daemon {

namespace {

void add_failures(const Outcome& outcome, v1::NodeStatus& status) {
    if (outcome.module_error) {
        status.set_module_error(outcome.module_error->message());
    }
    if (outcome.broken) {
        status.add_failures()->set_message(outcome.broken->message());
    }
    for (const auto& [owner, error] : outcome.failed) {
        v1::Failure& failure = *status.add_failures();
        failure.set_owner(owner);
        failure.set_message(error.message());
        failure.set_sys_errno(error.sys_errno());
    }
}

v1::VolumeStatus make_volume(const Observation& seen, const v1::Volume& volume) {
    v1::VolumeStatus status;
    status.set_uuid(volume.uuid());
    auto [health, problem] = volume_health(seen, volume);
    status.set_health(health);
    status.set_problem(std::move(problem));
    status.set_deleting(volume.deleting());
    if (const auto waits = seen.down.find(volume.uuid()); waits != seen.down.end()) {
        status.set_waits(waits->second);
    }
    const auto rebuilds = rebuilds_of(seen, volume);
    status.mutable_rebuilds()->Assign(rebuilds.begin(), rebuilds.end());
    const auto unreached = unreached_of(seen, volume);
    status.mutable_unreached()->Assign(unreached.begin(), unreached.end());
    status.set_size_bytes(served_bytes(seen, volume));
    if (const auto left = plan::preallocation_left(seen.kernel, volume)) {
        status.set_preallocation_left_bytes(*left);
    }
    if (const auto copied = plan::flattened_bytes(seen.kernel, volume)) {
        status.set_flattened_bytes(*copied);
    }
    if (const auto used = mapped_bytes(seen, volume)) {
        status.set_used_bytes(*used);
    }
    if (auto pools = pool_usage(seen, volume)) {
        *status.mutable_pools() = *std::move(pools);
    }
    if (const auto opened = seen.resumptions.find(volume.uuid());
        opened != seen.resumptions.end()) {
        *status.mutable_resumption() = opened->second;
    }
    status.set_built(std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return seen.kernel.dm.contains(plan::kThinKind.dm_uuid(leg.uuid()));
    }));
    return status;
}

void add_volumes(const Observation& seen, const v1::NodeStatus& before, std::int64_t now_unix_s,
                 v1::NodeStatus& status) {
    const model::Topology topology(seen.cluster);
    for (const auto& [name, volume] : seen.cluster.volumes) {
        // An owner that must release its legs may also be waiting for members.
        if (!topology.is_served_by(volume, seen.node) &&
            (!topology.has_legs_on(volume, seen.node) || unreached_of(seen, volume).empty())) {
            continue;
        }
        v1::VolumeStatus& added = *status.add_volumes() = make_volume(seen, volume);
        const v1::VolumeStatus* old = find_volume(before, volume.uuid());
        const bool same = old != nullptr && old->health() == added.health();
        const std::int64_t recorded =
            added.health() == v1::HEALTH_DEGRADED ? degraded_since(volume) : 0;
        const std::int64_t new_since = recorded != 0 ? recorded : now_unix_s;
        added.set_since_unix_s(same ? old->since_unix_s() : new_since);
    }
}

void add_disks(const Observation& seen, v1::NodeStatus& status) {
    for (const auto& device : seen.disks.usable) {
        v1::FoundDisk& disk = *status.add_disks();
        disk.set_uuid(device.label_uuid);
        disk.set_path(device.path);
        disk.set_problem(device.fault_reason);
        disk.set_unresponsive(device.is_unresponsive);
    }
    const std::set<std::string> found = seen.disks.uuids();
    for (const auto& [name, disk] : seen.cluster.disks) {
        std::string why = seen.disks.why_withheld(disk);
        if (!why.empty() || (disk.node() == seen.node && !found.contains(disk.uuid()))) {
            v1::FoundDisk& unused = *status.add_disks();
            unused.set_uuid(disk.uuid());
            unused.set_problem(std::move(why));
            unused.set_outdated(seen.disks.outdated.contains(disk.uuid()));
        }
    }
}

void date_disks(const v1::NodeStatus& before, std::int64_t now_unix_s, v1::NodeStatus& status) {
    for (v1::FoundDisk& disk : *status.mutable_disks()) {
        const auto old = std::ranges::find(before.disks(), disk.uuid(), &v1::FoundDisk::uuid);
        const bool was_unsound = old != before.disks().end() && !is_sound(*old);
        if (!is_sound(disk)) {
            disk.set_since_unix_s(was_unsound ? old->since_unix_s() : now_unix_s);
        }
    }
}

/// The hosts that are connected to the local controller of the volume. Empty while its port is
/// closed.
std::set<std::string> connected_hosts(const plan::KernelState& kernel, const v1::Volume& volume) {
    const std::string nqn = model::exported_nqn(volume, model::owner_of(volume));
    std::set<std::string> hosts;
    for (const auto& [id, port] : kernel.ports) {
        if (port.subsystems.contains(nqn)) {
            hosts.merge(plan::hosts_at(port, kernel));
        }
    }
    return hosts;
}

/// The leader compares these hosts with those of the other controllers (ha/owner_choice.h).
void add_connected(const Observation& seen, v1::NodeStatus& status) {
    if (!seen.kernel.peers) {
        return;
    }
    const model::Topology topology(seen.cluster);
    std::map<std::string, std::set<std::string>> by_leg_set;
    for (const auto& [name, volume] : seen.cluster.volumes) {
        if (model::is_multi_node(volume) &&
            !model::first_frontend(seen.cluster, volume).hosts().empty() &&
            model::has_controller(volume, volume.owner()) &&
            topology.has_controller_on(volume, seen.node)) {
            by_leg_set[model::leg_set_of(volume)].merge(connected_hosts(seen.kernel, volume));
        }
    }
    std::map<std::set<std::string>, std::vector<std::string>> volumes;
    for (const auto& [uuid, addresses] : by_leg_set) {
        volumes[addresses].push_back(uuid);
    }
    for (const auto& [addresses, uuids] : volumes) {
        v1::ConnectedHosts& hosts = *status.add_connected();
        hosts.mutable_addresses()->Assign(addresses.begin(), addresses.end());
        hosts.mutable_volumes()->Assign(uuids.begin(), uuids.end());
    }
}

void add_lost_addresses(const Observation& seen, v1::NodeStatus& status) {
    const auto self = seen.cluster.nodes.find(seen.node);
    if (self == seen.cluster.nodes.end() || !seen.kernel.addresses) {
        return;
    }
    for (const v1::Portal& portal : self->second.portals()) {
        if (!seen.kernel.addresses->contains(model::canonical_address(portal.address()))) {
            status.add_lost_addresses(portal.address());
        }
    }
    std::ranges::sort(*status.mutable_lost_addresses());
}

}  // namespace

std::string offline_words(const std::string& node, const store::Statuses& statuses) {
    if (const auto status = statuses.without_modules.find(node);
        status != statuses.without_modules.end()) {
        return fmt::format("node '{}' is offline ({})", node, status->second.module_error());
    }
    const auto marker = statuses.absent.find(node);
    return marker == statuses.absent.end() ? fmt::format("node '{}' is offline", node)
                                           : fmt::format("node '{}' is offline since {}", node,
                                                         time_words(marker->second.since_unix_s()));
}

v1::NodeStatus make_status(const Observation& seen, const v1::NodeStatus& before,
                           std::int64_t now_unix_s) {
    v1::NodeStatus status;
    status.set_revision(seen.last.revision);
    add_failures(seen.last, status);
    add_volumes(seen, before, now_unix_s, status);
    add_disks(seen, status);
    date_disks(before, now_unix_s, status);
    add_connected(seen, status);
    if (auto connections = host_connections(seen)) {
        *status.mutable_host_connections() = std::move(*connections);
    }
    add_lost_addresses(seen, status);
    if (const auto busy = seen.cluster.busy_port_offsets.find(seen.node);
        busy != seen.cluster.busy_port_offsets.end()) {
        status.mutable_busy_port_offsets()->Assign(busy->second.begin(), busy->second.end());
    }
    status.set_isolated(seen.cluster.isolated.contains(seen.node));
    return status;
}

void add_unobserved(const v1::NodeStatus& before, const std::set<std::string>& observed,
                    v1::NodeStatus& status) {
    for (const v1::VolumeStatus& volume : before.volumes()) {
        if (!observed.contains(volume.uuid())) {
            *status.add_volumes() = volume;
        }
    }
    *status.mutable_problems() = before.problems();
    *status.mutable_connected() = before.connected();
    if (status.has_host_connections()) {
        *status.mutable_host_connections() = before.host_connections();
    }
}

v1::NodeStatus blind_status(v1::NodeStatus before, const std::string& node, const Error& why,
                            std::int64_t now_unix_s) {
    // Keep the failures of individual objects, because a request may still check them.
    if (before.failures().empty() || !before.failures(0).owner().empty()) {
        before.add_failures();
        auto& failures = *before.mutable_failures();
        std::rotate(failures.begin(), failures.end() - 1, failures.end());
    }
    before.clear_isolated();
    before.clear_host_connections();
    before.mutable_failures(0)->set_message(why.message());
    for (v1::VolumeStatus& volume : *before.mutable_volumes()) {
        if (volume.health() != v1::HEALTH_UNKNOWN) {
            volume.set_since_unix_s(now_unix_s);
        }
        volume.clear_unreached();
        volume.clear_deleting();
        volume.set_health(v1::HEALTH_UNKNOWN);
        volume.set_problem(
            fmt::format("node '{}' cannot determine the state: {}", node, why.message()));
    }
    return before;
}

std::int64_t degraded_since(const v1::Volume& volume) {
    std::int64_t first = 0;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const std::int64_t since = member.sync_since_unix_s();
            if (member.sync() != v1::LogicalDisk::IN_SYNC && since != 0 &&
                (first == 0 || since < first)) {
                first = since;
            }
        }
    }
    return first;
}

bool has_identity_mismatch(const v1::NodeStatus& status) {
    return std::ranges::any_of(status.problems(), [](const v1::Problem& problem) {
        return problem.code() == health::kNodeIdentityMismatch.code;
    });
}

bool is_sound(const v1::FoundDisk& disk) {
    return !disk.path().empty() && disk.problem().empty();
}

bool is_faulty(const v1::FoundDisk& disk) {
    return !disk.path().empty() && !is_sound(disk);
}

const v1::FoundDisk* find_disk(const store::Statuses& statuses, const v1::Disk* disk) {
    const auto status =
        disk == nullptr ? statuses.online.end() : statuses.online.find(disk->node());
    if (status == statuses.online.end()) {
        return nullptr;
    }
    const auto& disks = status->second.disks();
    const auto found = std::ranges::find(disks, disk->uuid(), &v1::FoundDisk::uuid);
    return found == disks.end() ? nullptr : &*found;
}

bool is_unsound(const store::Statuses& statuses, const v1::Disk* disk) {
    const v1::FoundDisk* reported = find_disk(statuses, disk);
    return reported != nullptr && !is_sound(*reported);
}

std::string lack_words(const std::string& where, const std::string& fault_reason) {
    return fault_reason.empty() ? where + " is missing"
                                : fmt::format("{}: {}", where, fault_reason);
}

bool is_same_status(const v1::NodeStatus& one, const v1::NodeStatus& other) {
    // By default, the entries of a map are serialized in any order.
    const auto canonical = [](const v1::NodeStatus& status) {
        std::string bytes;
        {
            google::protobuf::io::StringOutputStream sink(&bytes);
            google::protobuf::io::CodedOutputStream stream(&sink);
            stream.SetSerializationDeterministic(true);
            status.SerializeToCodedStream(&stream);
        }
        return bytes;
    };
    return canonical(one) == canonical(other);
}

bool reports_changes(const v1::NodeStatus& status, v1::NodeStatus before) {
    before.set_revision(status.revision());
    return !is_same_status(before, status);
}

bool reports_shortage(const v1::NodeStatus& status) {
    return !status.failures().empty() || std::ranges::any_of(status.volumes(), [](const auto& one) {
        return !one.waits().empty();
    });
}

bool report_unreached(const store::Statuses& statuses) {
    return std::ranges::any_of(statuses.online, [](const auto& entry) {
        return std::ranges::any_of(entry.second.volumes(),
                                   [](const auto& one) { return !one.unreached().empty(); });
    });
}

bool has_gone_further(const store::Statuses& before, const store::Statuses& now,
                      const std::string& self) {
    return std::ranges::any_of(now.online, [&](const auto& entry) {
        const auto old = before.online.find(entry.first);
        return entry.first != self &&
               (old == before.online.end() || old->second.revision() < entry.second.revision());
    });
}

const v1::VolumeStatus* find_volume(const v1::NodeStatus& status, const std::string& uuid) {
    const auto found = std::ranges::find_if(
        status.volumes(), [&](const v1::VolumeStatus& one) { return one.uuid() == uuid; });
    return found == status.volumes().end() ? nullptr : &*found;
}

const v1::VolumeStatus* find_volume(const store::Statuses& statuses, const std::string& node,
                                    const std::string& uuid) {
    const auto status = statuses.online.find(node);
    return status == statuses.online.end() ? nullptr : find_volume(status->second, uuid);
}

}  // namespace dnvme::daemon
