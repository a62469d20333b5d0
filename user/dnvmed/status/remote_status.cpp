// SPDX-License-Identifier: Apache-2.0
#include "status/remote_status.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/feature_level.h"
#include "ha/stuck_owner.h"
#include "health/node_status.h"
#include "health/volume_health.h"
#include "model/controllers.h"
#include "model/feature_level.h"
#include "model/find_uuid.h"
#include "model/frontends.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "model/topology.h"
#include "plan/policy/preallocation.h"

namespace dnvme::daemon {

namespace {

const v1::NodeStatus* find_status(const Observation& seen, const std::string& node) {
    const auto status = seen.statuses.online.find(node);
    return status == seen.statuses.online.end() ? nullptr : &status->second;
}

std::int64_t absent_since(const Observation& seen, const std::string& node) {
    const auto marker = seen.statuses.absent.find(node);
    return marker == seen.statuses.absent.end() ? 0 : marker->second.since_unix_s();
}

std::string copy_words(const store::Statuses& statuses, const v1::NodeStatus& status) {
    for (const auto& [name, other] : statuses.online) {
        if (name != status.node() && !other.machine().empty() &&
            other.machine() == status.machine()) {
            return fmt::format(
                "has the same machine id as node '{}': give the cloned machine a new id, see "
                "machine-id(5)",
                name);
        }
    }
    return {};
}

std::string clock_words(const store::Statuses& statuses, const std::string& node) {
    for (const auto& [name, other] : statuses.online) {
        for (const v1::WrongClock& clock : other.clocks()) {
            if (clock.node() == node) {
                return fmt::format(
                    "its clock is {} s {} that of {}: see timedatectl(1)",
                    std::abs(clock.ahead_s()), clock.ahead_s() > 0 ? "ahead of" : "behind",
                    name == node ? "the other nodes" : fmt::format("node '{}'", name));
            }
        }
    }
    return {};
}

std::string level_words(const model::Cluster& cluster, const v1::NodeStatus& status) {
    const v1::Software& software = status.software();
    if (software.outdated_modules().empty() ||
        software.feature_level() >= model::feature_level(cluster.self)) {
        return {};
    }
    return fmt::format(
        "it has loaded a release of {} that does not support feature level {}: upgrade the modules "
        "and reboot",
        fmt::join(software.outdated_modules(), ", "), model::feature_level(cluster.self));
}

std::string address_words(const v1::NodeStatus& status) {
    return status.lost_addresses().empty()
               ? std::string()
               : fmt::format(
                     "no active interface has the portal address {}, so the node is unreachable "
                     "there: check whether an interface was renamed, see ip-address(8)",
                     fmt::join(status.lost_addresses(), ", "));
}

std::string isolation_words(const v1::NodeStatus& status) {
    return status.isolated() ? "it is isolated: no other storage node answers through its first "
                               "portal; check its link to that network"
                             : "";
}

/// Describes the disks that are present but faulty. They may not appear in any volume's problem.
std::string fault_words(const model::Cluster& cluster, const v1::NodeStatus& status) {
    std::vector<std::string> words;
    for (const v1::FoundDisk& found : status.disks()) {
        const v1::Disk* disk = model::find_uuid(cluster.disks, found.uuid());
        if (disk != nullptr && is_faulty(found)) {
            words.push_back(lack_words("disk " + disk->name(), found.problem()));
        }
    }
    return fmt::format("{}", fmt::join(words, "; "));
}

const health::Check& failure_check(const v1::NodeStatus& status) {
    const bool is_port = !status.failures().empty() && status.failures(0).sys_errno() == EADDRINUSE;
    return is_port ? health::kNodePortBusy : health::kNodeActionFailed;
}

/// Describes the first failure that the node's agent reports.
std::string failure_words(const model::Cluster& cluster, const v1::NodeStatus& status) {
    if (status.failures().empty()) {
        return "";
    }
    const v1::Failure& first = status.failures(0);
    const v1::Volume* volume = model::find_uuid(cluster.volumes, first.owner());
    const int more = status.failures_size() - 1;
    return fmt::format("{}{}{}", volume == nullptr ? "" : "volume " + volume->name() + ": ",
                       first.message(),
                       more == 0 ? "" : fmt::format(" (and {} more: see its log)", more));
}

/// Names the nodes that cannot reach the disks of @p node, although it is online.
std::string reach_words(const IndexedObservation& index, const std::string& node) {
    std::set<std::string> observers;
    for (const v1::Volume* volume : index.volumes_of(node)) {
        if (misses_node(index.topology(), index.seen().statuses, *volume, node)) {
            observers.insert(index.topology().node_of(*volume));
        }
    }
    return observers.empty() ? std::string()
                             : fmt::format(
                                   "node {} cannot reach its disks over NVMe/TCP: check the "
                                   "network between the nodes",
                                   fmt::join(observers, ", "));
}

/// Names the nodes that report a heartbeat timeout for the offline @p node.
std::string heartbeat_words(const store::Statuses& statuses, const std::string& node) {
    std::vector<std::string> observers;
    for (const auto& [name, status] : statuses.online) {
        if (std::ranges::find(status.silent(), node) != status.silent().end()) {
            observers.push_back(name);
        }
    }
    return observers.empty() ? std::string()
                             : fmt::format("; node {} no longer receives its heartbeats either",
                                           fmt::join(observers, ", "));
}

/// Node and path of each device that carries the label of a disk.
std::vector<std::pair<std::string, std::string>> nodes_with(const Observation& seen,
                                                            const std::string& uuid) {
    std::vector<std::pair<std::string, std::string>> nodes;
    if (const std::string path = seen.disks.path_of(uuid); !path.empty()) {
        nodes.emplace_back(seen.node, path);
    }
    for (const auto& [node, status] : seen.statuses.online) {
        for (const v1::FoundDisk& disk : status.disks()) {
            if (node != seen.node && disk.uuid() == uuid && !disk.path().empty()) {
                nodes.emplace_back(node, disk.path());
            }
        }
    }
    return nodes;
}

std::optional<std::string> moved_words(const Observation& seen, const v1::Disk& disk) {
    for (const auto& [node, path] : nodes_with(seen, disk.uuid())) {
        if (node != disk.node()) {
            return fmt::format("was moved to node '{}', where it is {}: move it back", node, path);
        }
    }
    return std::nullopt;
}

VolumeState state_here(const Observation& seen, const v1::Volume& volume) {
    auto [health, problem] = volume_health(seen, volume);
    VolumeState state{.health = health,
                      .problem = std::move(problem),
                      .since_unix_s = 0,
                      .rebuilds = rebuilds_of(seen, volume),
                      .size_bytes = served_bytes(seen, volume),
                      .preallocation_left_bytes = plan::preallocation_left(seen.kernel, volume)};
    if (const auto opened = seen.resumptions.find(volume.uuid());
        opened != seen.resumptions.end()) {
        state.resumption = opened->second;
    }
    if (const v1::NodeStatus* status = find_status(seen, seen.node)) {
        const v1::VolumeStatus* reported = find_volume(*status, volume.uuid());
        state.since_unix_s =
            reported != nullptr && reported->health() == health ? reported->since_unix_s() : 0;
    }
    return state;
}

VolumeState state_on(const Observation& seen, const std::string& node, const v1::Volume& volume) {
    const v1::NodeStatus* status = find_status(seen, node);
    if (status == nullptr) {
        return {.health = v1::HEALTH_UNKNOWN,
                .problem = offline_words(node, seen.statuses) +
                           ": the state of the volume on that node is unknown",
                .since_unix_s = absent_since(seen, node)};
    }
    const v1::VolumeStatus* reported = find_volume(*status, volume.uuid());
    if (volume.deleting()) {
        // The node's status may predate the delete request.
        const bool knows = reported != nullptr && reported->deleting();
        return {.health = v1::HEALTH_DOWN,
                .problem = knows ? reported->problem() : kBeingDeleted,
                .since_unix_s = 0};
    }
    if (reported == nullptr) {
        return {.health = v1::HEALTH_UNKNOWN,
                .problem = fmt::format("node '{}' has not reported the state of the volume", node),
                .since_unix_s = 0};
    }
    return {.health = reported->health(),
            .problem = reported->problem(),
            .since_unix_s = reported->since_unix_s(),
            .rebuilds = {reported->rebuilds().begin(), reported->rebuilds().end()},
            .size_bytes = reported->size_bytes(),
            .resumption = reported->resumption(),
            .preallocation_left_bytes = reported->has_preallocation_left_bytes()
                                            ? std::optional(reported->preallocation_left_bytes())
                                            : std::nullopt};
}

/// The record may be newer than the owner's status. A volume is never reported as OK while a member
/// is recorded as out of sync.
VolumeState with_record(const v1::Volume& volume, VolumeState state) {
    if (state.health == v1::HEALTH_OK && !model::is_in_sync(volume)) {
        state.health = v1::HEALTH_DEGRADED;
        state.problem = "not all of its members are in sync";
        state.since_unix_s = degraded_since(volume);
    }
    return state;
}

/// Updates @p state if @p health is worse.
void worsen(VolumeState& state, v1::Health health, std::string problem, std::int64_t since_unix_s) {
    constexpr std::array kOrder{v1::HEALTH_OK, v1::HEALTH_DEGRADED, v1::HEALTH_UNKNOWN,
                                v1::HEALTH_DOWN};
    if (std::ranges::find(kOrder, health) > std::ranges::find(kOrder, state.health)) {
        state.health = health;
        state.problem = std::move(problem);
        state.since_unix_s = since_unix_s;
    }
}

bool is_served(const VolumeState& state) {
    return state.health == v1::HEALTH_OK || state.health == v1::HEALTH_DEGRADED;
}

/// Whether the in-sync members on @p disks, a set of uuids, hold all data.
bool has_all_data_on(const v1::Volume& volume, const std::set<std::string>& disks) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const v1::LogicalDisk& member : leg.members()) {
            there.push_back(member.sync() == v1::LogicalDisk::IN_SYNC &&
                            model::is_within(member, disks));
        }
        return model::survives(volume.redundancy(), there);
    });
}

/// Adds the faults of remote disks. The owner notices them only when it accesses the disk.
VolumeState with_disks(const Observation& seen, const model::Topology& topology,
                       const v1::Volume& volume, VolumeState state) {
    std::set<std::string> left;
    std::string missed;
    std::int64_t since_unix_s = 0;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            for (const std::string& uuid : model::disks_of(member)) {
                const v1::FoundDisk* reported = find_disk(seen.statuses, topology.disk(uuid));
                if (member.sync() == v1::LogicalDisk::IN_SYNC &&
                    topology.node_of(member) != topology.node_of(volume) && reported != nullptr &&
                    !is_sound(*reported)) {
                    missed = lack_words(topology.where(member, uuid), reported->problem());
                    since_unix_s = reported->since_unix_s();
                } else {
                    left.insert(uuid);
                }
            }
        }
    }
    if (!missed.empty()) {
        worsen(state, has_all_data_on(volume, left) ? v1::HEALTH_DEGRADED : v1::HEALTH_DOWN, missed,
               since_unix_s);
    }
    return state;
}

/// Adds failures that the owner cannot see, such as a standby that could not be built, or a member
/// that is not in use yet.
VolumeState with_failures(const Observation& seen, const model::Topology& topology,
                          const v1::Volume& volume, VolumeState state) {
    for (const auto& [node, status] : seen.statuses.online) {
        const auto failure =
            std::ranges::find(status.failures(), volume.uuid(), &v1::Failure::owner);
        if (failure != status.failures().end() && node != topology.node_of(volume) &&
            topology.nodes_of(volume).contains(node)) {
            worsen(state, v1::HEALTH_DEGRADED,
                   fmt::format("node '{}': {}", node, failure->message()), 0);
        }
    }
    return state;
}

/// Advice for a volume that has all its data, but stays down until an administrator accepts a risk.
/// Empty otherwise.
std::string way_out(const IndexedObservation& index, const v1::Volume& volume) {
    const Observation& seen = index.seen();
    std::set<std::string> disks = seen.disks.uuids();
    disks.merge(remote_disks(seen.statuses, seen.node));
    if (volume.deleting() || model::is_multi_active(volume) || !has_all_data_on(volume, disks)) {
        return "";
    }
    const std::string owner = index.topology().node_of(volume);
    const bool has_owner = owner == seen.node || seen.statuses.online.contains(owner);
    if (!has_owner && (!model::has_lease(volume) || model::lacks_lease(volume))) {
        return model::how_to_rescue(volume);
    }
    // If all legs run, the parity is valid and the volume is down for another reason.
    const v1::VolumeStatus* reported = find_volume(seen.statuses, owner, volume.uuid());
    const bool runs = reported != nullptr && reported->built() && reported->waits().empty();
    if (model::has_parity(volume.redundancy()) && !model::trusts_parity(volume) && !runs &&
        model::find_gaps(volume, disks)) {
        return model::how_to_trust_parity(volume, has_owner ? std::to_string(volume.owner()) : "N");
    }
    return "";
}

VolumeState frontend_state(const IndexedObservation& index, const v1::Volume& volume) {
    const Observation& seen = index.seen();
    const model::Topology& topology = index.topology();
    VolumeState state = topology.is_served_by(volume, seen.node)
                            ? state_here(seen, volume)
                            : with_record(volume, state_on(seen, topology.node_of(volume), volume));
    state = with_disks(seen, topology, volume, std::move(state));
    state = with_failures(seen, topology, volume, std::move(state));
    if (const std::string how = is_served(state) ? "" : way_out(index, volume); !how.empty()) {
        state.problem += "; " + how;
    }
    return state;
}

/// An active-active volume is served as long as one of its controllers serves it.
VolumeState frontends_state(const IndexedObservation& index, const v1::Volume& volume) {
    const Observation& seen = index.seen();
    VolumeState best = frontend_state(index, volume);
    if (!model::is_active_active(volume) || volume.has_frontend_of()) {
        return best;
    }
    std::optional<VolumeState> worst;
    for (const v1::Volume* frontend : model::frontends_of(seen.cluster, volume)) {
        VolumeState state = frontend_state(index, *frontend);
        if (state.health != v1::HEALTH_OK && !worst) {
            worst = state;
            worst->problem =
                fmt::format("controller {}: {}", model::frontend_number(*frontend), state.problem);
        }
        if (!is_served(best) && is_served(state)) {
            best = std::move(state);
        }
    }
    if (worst && is_served(best)) {
        best.health = v1::HEALTH_DEGRADED;
        best.problem = worst->problem;
        best.since_unix_s = worst->since_unix_s;
    }
    return best;
}

/// A problem of a leg is a problem of the volume, even if the volume's owner has not noticed it
/// yet.
VolumeState with_legs(const IndexedObservation& index, const v1::Volume& volume,
                      VolumeState state) {
    for (const v1::Volume* leg : index.legs_of(volume)) {
        const VolumeState below = volume_state(index, *leg);
        worsen(state, below.health, fmt::format("leg {}: {}", leg->name(), below.problem),
               below.since_unix_s);
    }
    return state;
}

}  // namespace

VolumeState volume_state(const IndexedObservation& index, const v1::Volume& volume) {
    return with_legs(index, volume, frontends_state(index, volume));
}

std::string missing_words(const Observation& seen, const v1::Disk& disk) {
    return moved_words(seen, disk)
        .value_or(fmt::format(
            "no device of node '{}' has the label of this disk: reconnect the disk", disk.node()));
}

void view_remote_disk(const Observation& seen, const v1::Disk& disk, v1::DiskView& view) {
    if (find_status(seen, disk.node()) == nullptr) {
        const auto moved = moved_words(seen, disk);
        view.set_health(moved ? v1::HEALTH_DOWN : v1::HEALTH_UNKNOWN);
        view.set_problem(moved.value_or(offline_words(disk.node(), seen.statuses)));
        return;
    }
    const v1::FoundDisk* found = find_disk(seen.statuses, &disk);
    if (found == nullptr || (found->path().empty() && found->problem().empty())) {
        view.set_health(v1::HEALTH_DOWN);
        view.set_problem(missing_words(seen, disk));
        return;
    }
    view.set_current_path(found->path());
    view.set_problem(found->problem());
    view.set_health(is_sound(*found) ? v1::HEALTH_OK : v1::HEALTH_DOWN);
}

health::Problems node_problems(const IndexedObservation& index, const std::string& node) {
    const Observation& seen = index.seen();
    health::Problems found;
    const auto add = [&](const health::Check& check, const std::string& message) {
        if (!message.empty()) {
            found.push_back(health::problem(check, node, message));
        }
    };
    if (const v1::NodeStatus* status = find_status(seen, node)) {
        add(health::kNodeDuplicateId, copy_words(seen.statuses, *status));
        add(health::kNodeAddressMissing, address_words(*status));
        add(health::kNodeIsolated, isolation_words(*status));
        add(health::kNodeUnreachable, reach_words(index, node));
        add(health::kNodeClockSkew, clock_words(seen.statuses, node));
        add(health::kNodeModuleOutdated, level_words(seen.cluster, *status));
        add(health::kNodeEtcdUnusable, status->software().no_etcd());
        if (!has_identity_mismatch(*status)) {
            add(failure_check(*status), failure_words(seen.cluster, *status));
        }
    } else if (seen.statuses.without_modules.contains(node)) {
        add(health::kNodeModuleMissing, seen.statuses.without_modules.at(node).module_error() +
                                            "; until then, the node counts as offline");
        found.back().set_since_unix_s(absent_since(seen, node));
    } else if (node != seen.node) {
        add(health::kNodeOffline, "its dnvmed is not running, or cannot reach the store" +
                                      heartbeat_words(seen.statuses, node));
        found.back().set_since_unix_s(absent_since(seen, node));
    }
    return found;
}

void view_registration(const IndexedObservation& index, const std::string& node,
                       v1::NodeView& view) {
    const Observation& seen = index.seen();
    const v1::NodeStatus* status = find_status(seen, node);
    const bool online =
        status != nullptr || (node == seen.node && !seen.statuses.without_modules.contains(node));
    view.set_registration(online ? v1::REGISTRATION_ONLINE : v1::REGISTRATION_OFFLINE);
    std::vector<std::string> messages;
    for (const v1::Problem& problem : node_problems(index, node)) {
        messages.push_back(problem.message());
    }
    if (status != nullptr) {
        view.set_since_unix_s(status->started_unix_s());
        *view.mutable_software() = software_of(*status);
        messages.push_back(fault_words(seen.cluster, *status));
    } else if (!online) {
        view.set_since_unix_s(absent_since(seen, node));
    }
    std::erase(messages, "");
    view.set_problem(fmt::format("{}", fmt::join(messages, "; ")));
}

std::set<std::string> remote_disks(const store::Statuses& statuses, const std::string& self) {
    std::set<std::string> found;
    for (const auto& [node, status] : statuses.online) {
        for (const v1::FoundDisk& disk : status.disks()) {
            if (node != self && !disk.path().empty()) {
                found.insert(disk.uuid());
            }
        }
    }
    return found;
}

}  // namespace dnvme::daemon
