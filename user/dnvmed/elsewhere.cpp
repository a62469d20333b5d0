// SPDX-License-Identifier: Apache-2.0
#include "elsewhere.h"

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

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/fronts.h"
#include "model/handover.h"
#include "model/parity.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/spread.h"
#include "node_status.h"
#include "stuck_owner.h"
#include "volume_health.h"

namespace dnvme::daemon {

namespace {

const v1::NodeStatus* find_status(const Observation& seen, const std::string& node) {
    const auto status = seen.statuses.online.find(node);
    return status == seen.statuses.online.end() ? nullptr : &status->second;
}

std::int64_t absent_since(const Observation& seen, const std::string& node) {
    const auto absence = seen.statuses.absent.find(node);
    return absence == seen.statuses.absent.end() ? 0 : absence->second.since_unix_s();
}

std::string copy_words(const store::Statuses& statuses, const v1::NodeStatus& status) {
    for (const auto& [name, other] : statuses.online) {
        if (name != status.node() && !other.machine().empty() &&
            other.machine() == status.machine()) {
            return fmt::format(
                "has the machine id of node '{}': one of them is a copy, give it a "
                "new one, see machine-id(5)",
                name);
        }
    }
    return {};
}

std::string clock_words(const store::Statuses& statuses, const std::string& node) {
    for (const auto& [name, other] : statuses.online) {
        for (const v1::WrongClock& clock : other.clocks()) {
            if (clock.node() == node) {
                return fmt::format("its clock is {} s {} that of node '{}': see timedatectl(1)",
                                   std::abs(clock.ahead_s()),
                                   clock.ahead_s() > 0 ? "ahead of" : "behind", name);
            }
        }
    }
    return {};
}

std::string address_words(const v1::NodeStatus& status) {
    return status.lost_addresses().empty()
               ? std::string()
               : fmt::format(
                     "no interface of it that is up has the address {} of its portals: "
                     "others do not reach it there; was one renamed? See ip-address(8)",
                     fmt::join(status.lost_addresses(), ", "));
}

std::string isolation_words(const v1::NodeStatus& status) {
    return status.isolated() ? "it is isolated: no other storage node answers it at its first "
                               "portal; look at its link to that network"
                             : "";
}

/// Those that are there and do not work: no volume may tell of them.
std::string trouble_words(const model::Cluster& cluster, const v1::NodeStatus& status) {
    std::vector<std::string> words;
    for (const v1::FoundDisk& found : status.disks()) {
        const v1::Disk* disk = model::find_uuid(cluster.disks, found.uuid());
        if (disk != nullptr && is_in_trouble(found)) {
            words.push_back(lack_words("disk " + disk->name(), found.problem()));
        }
    }
    return fmt::format("{}", fmt::join(words, "; "));
}

const health::Check& failure_check(const v1::NodeStatus& status) {
    const bool is_port = !status.failures().empty() && status.failures(0).sys_errno() == EADDRINUSE;
    return is_port ? health::kNodePortBusy : health::kNodeActionFailed;
}

/// The first thing that its agent could not do.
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

/// Who tells of trouble with the data path to a node that is online.
std::string reach_words(const Observation& seen, const std::string& node) {
    const model::Places places(seen.cluster);
    std::set<std::string> witnesses;
    for (const auto& [name, volume] : seen.cluster.volumes) {
        if (misses_node(places, seen.statuses, volume, node)) {
            witnesses.insert(places.node_of(volume));
        }
    }
    return witnesses.empty() ? std::string()
                             : fmt::format(
                                   "node {} does not reach its disks over NVMe/TCP: look at the "
                                   "network between them",
                                   fmt::join(witnesses, ", "));
}

/// Who can tell that the data path of a node that is offline is silent, too.
std::string silence_words(const store::Statuses& statuses, const std::string& node) {
    std::vector<std::string> witnesses;
    for (const auto& [name, status] : statuses.online) {
        if (std::ranges::find(status.silent(), node) != status.silent().end()) {
            witnesses.push_back(name);
        }
    }
    return witnesses.empty() ? std::string()
                             : fmt::format("; node {} no longer hears from it, either",
                                           fmt::join(witnesses, ", "));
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
                      .size_bytes = served_bytes(seen, volume)};
    if (const auto opened = seen.openings.find(volume.uuid()); opened != seen.openings.end()) {
        state.opening = opened->second;
    }
    if (const v1::NodeStatus* status = find_status(seen, seen.node)) {
        const v1::VolumeStatus* told = find_volume(*status, volume.uuid());
        state.since_unix_s = told != nullptr && told->health() == health ? told->since_unix_s() : 0;
    }
    return state;
}

VolumeState state_on(const Observation& seen, const std::string& node, const v1::Volume& volume) {
    const v1::NodeStatus* status = find_status(seen, node);
    if (status == nullptr) {
        return {.health = v1::HEALTH_UNKNOWN,
                .problem = offline_words(node, seen.statuses) + ": its part may be served or not",
                .since_unix_s = absent_since(seen, node)};
    }
    const v1::VolumeStatus* told = find_volume(*status, volume.uuid());
    if (volume.deleting()) {
        // What that node has said may be of the time before.
        const bool knows = told != nullptr && told->problem().starts_with(kBeingDeleted);
        return {.health = v1::HEALTH_DOWN,
                .problem = knows ? told->problem() : kBeingDeleted,
                .since_unix_s = 0};
    }
    if (told == nullptr) {
        return {.health = v1::HEALTH_UNKNOWN,
                .problem = fmt::format("node '{}' has not said how its part is", node),
                .since_unix_s = 0};
    }
    return {.health = told->health(),
            .problem = told->problem(),
            .since_unix_s = told->since_unix_s(),
            .rebuilds = {told->rebuilds().begin(), told->rebuilds().end()},
            .size_bytes = told->size_bytes(),
            .opening = told->opening()};
}

/// The record may say more than its owner has noticed: data is not called safe while a member is
/// out of sync.
VolumeState with_record(const v1::Volume& volume, VolumeState state) {
    if (state.health == v1::HEALTH_OK && !model::is_in_sync(volume)) {
        state.health = v1::HEALTH_DEGRADED;
        state.problem = "not all of its members are in sync";
        state.since_unix_s = degraded_since(volume);
    }
    return state;
}

/// If @p health is worse than that of @p state.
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

/// @p disks: uuids.
bool has_all_data_on(const v1::Volume& volume, const std::set<std::string>& disks) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const v1::LogicalDisk& member : leg.members()) {
            there.push_back(member.sync() == v1::LogicalDisk::IN_SYNC &&
                            disks.contains(member.disk_uuid()));
        }
        return model::survives(volume.redundancy(), there);
    });
}

/// Its owner notices that a disk of another node is gone only when it uses that.
VolumeState with_disks(const Observation& seen, const model::Places& places,
                       const v1::Volume& volume, VolumeState state) {
    std::set<std::string> left;
    std::string missed;
    std::int64_t since_unix_s = 0;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const v1::FoundDisk* told = find_disk(seen.statuses, places.disk(member.disk_uuid()));
            if (member.sync() == v1::LogicalDisk::IN_SYNC &&
                places.node_of(member) != places.node_of(volume) && told != nullptr &&
                !is_sound(*told)) {
                missed = lack_words(places.where(member), told->problem());
                since_unix_s = told->since_unix_s();
            } else {
                left.insert(member.disk_uuid());
            }
        }
    }
    if (!missed.empty()) {
        worsen(state, has_all_data_on(volume, left) ? v1::HEALTH_DEGRADED : v1::HEALTH_DOWN, missed,
               since_unix_s);
    }
    return state;
}

/// Its owner knows nothing of a standby that could not be built, or a member that nobody uses yet.
VolumeState with_failures(const Observation& seen, const model::Places& places,
                          const v1::Volume& volume, VolumeState state) {
    for (const auto& [node, status] : seen.statuses.online) {
        const auto failure =
            std::ranges::find(status.failures(), volume.uuid(), &v1::Failure::owner);
        if (failure != status.failures().end() && node != places.node_of(volume) &&
            places.nodes_of(volume).contains(node)) {
            worsen(state, v1::HEALTH_DEGRADED,
                   fmt::format("node '{}': {}", node, failure->message()), 0);
        }
    }
    return state;
}

/// For one that has all its data and would wait for ever, unless somebody takes a risk. Else empty.
std::string way_out(const Observation& seen, const v1::Volume& volume) {
    std::set<std::string> disks = seen.disks.uuids();
    disks.merge(disks_elsewhere(seen.statuses, seen.node));
    if (volume.deleting() || model::is_spread(volume) || !has_all_data_on(volume, disks)) {
        return "";
    }
    const std::string owner = model::Places(seen.cluster).node_of(volume);
    const bool has_owner = owner == seen.node || seen.statuses.online.contains(owner);
    if (!has_owner && (!model::has_lease(volume) || model::lacks_lease(volume))) {
        return model::how_to_rescue(volume);
    }
    // One whose legs all run is down for another reason, and has its parity right.
    const v1::VolumeStatus* told = find_volume(seen.statuses, owner, volume.uuid());
    const bool runs = told != nullptr && told->built() && told->waits().empty();
    if (model::has_parity(volume.redundancy()) && !model::trusts_parity(volume) && !runs &&
        model::find_gaps(volume, disks)) {
        return model::how_to_trust_parity(volume, has_owner ? std::to_string(volume.owner()) : "N");
    }
    return "";
}

VolumeState front_state(const Observation& seen, const v1::Volume& volume) {
    const model::Places places(seen.cluster);
    VolumeState state = places.is_served_by(volume, seen.node)
                            ? state_here(seen, volume)
                            : with_record(volume, state_on(seen, places.node_of(volume), volume));
    state = with_disks(seen, places, volume, std::move(state));
    state = with_failures(seen, places, volume, std::move(state));
    if (const std::string how = is_served(state) ? "" : way_out(seen, volume); !how.empty()) {
        state.problem += "; " + how;
    }
    return state;
}

/// Of several controllers that serve a volume, one is enough for it to be served.
VolumeState fronts_state(const Observation& seen, const v1::Volume& volume) {
    VolumeState best = front_state(seen, volume);
    if (!model::is_active_active(volume) || !volume.front_of().empty()) {
        return best;
    }
    std::optional<VolumeState> worst;
    for (const v1::Volume* front : model::fronts_of(seen.cluster, volume)) {
        VolumeState state = front_state(seen, *front);
        if (state.health != v1::HEALTH_OK && !worst) {
            worst = state;
            worst->problem = fmt::format("controller {}: {}", front->front(), state.problem);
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

/// What is wrong with a leg is wrong with the volume, whose owner may not have noticed yet.
VolumeState with_legs(const Observation& seen, const v1::Volume& volume, VolumeState state) {
    for (const v1::Volume* leg : model::legs_of(seen.cluster, volume)) {
        const VolumeState below = volume_state(seen, *leg);
        worsen(state, below.health, fmt::format("leg {}: {}", leg->name(), below.problem),
               below.since_unix_s);
    }
    return state;
}

}  // namespace

VolumeState volume_state(const Observation& seen, const v1::Volume& volume) {
    return with_legs(seen, volume, fronts_state(seen, volume));
}

std::string missing_words(const Observation& seen, const v1::Disk& disk) {
    return moved_words(seen, disk)
        .value_or(fmt::format("no device of node '{}' carries its label: plug the disk in again",
                              disk.node()));
}

void view_disk_elsewhere(const Observation& seen, const v1::Disk& disk, v1::DiskView& view) {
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

health::Problems node_problems(const Observation& seen, const std::string& node) {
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
        add(health::kNodeUnreachable, reach_words(seen, node));
        add(health::kNodeClockSkew, clock_words(seen.statuses, node));
        if (!has_identity_mismatch(*status)) {
            add(failure_check(*status), failure_words(seen.cluster, *status));
        }
    } else if (node != seen.node) {
        add(health::kNodeOffline, "its dnvmed does not run, or does not reach the store" +
                                      silence_words(seen.statuses, node));
        found.back().set_since_unix_s(absent_since(seen, node));
    }
    return found;
}

void view_presence(const Observation& seen, const std::string& node, v1::NodeView& view) {
    const v1::NodeStatus* status = find_status(seen, node);
    const bool online = status != nullptr || node == seen.node;
    view.set_presence(online ? v1::PRESENCE_ONLINE : v1::PRESENCE_OFFLINE);
    std::vector<std::string> messages;
    for (const v1::Problem& problem : node_problems(seen, node)) {
        messages.push_back(problem.message());
    }
    if (status != nullptr) {
        view.set_since_unix_s(status->started_unix_s());
        messages.push_back(trouble_words(seen.cluster, *status));
    } else if (!online) {
        view.set_since_unix_s(absent_since(seen, node));
    }
    std::erase(messages, "");
    view.set_problem(fmt::format("{}", fmt::join(messages, "; ")));
}

std::set<std::string> disks_elsewhere(const store::Statuses& statuses, const std::string& self) {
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
