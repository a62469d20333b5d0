// SPDX-License-Identifier: Apache-2.0
#include "rebalance/drain.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/unix_time.h"
#include "ha/evacuation.h"
#include "health/node_status.h"
#include "model/controller_nodes.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/replicas.h"
#include "model/slices.h"
#include "model/topology.h"
#include "model/validity.h"
#include "rebalance/rebuilds.h"
#include "rebalance/saved_portals.h"
#include "scheduler/cluster_inventory.h"
#include "scheduler/new_member.h"

namespace dnvme::daemon {

namespace {

/// Advice to append to a message, if the volume can lose one controller and still change its owner.
std::string how_to_have_fewer(const model::Cluster& cluster, const v1::Volume& volume) {
    std::size_t has = 0;
    for (const v1::Volume* frontend : model::frontends_of(cluster, volume)) {
        has += frontend->retires() ? 0 : model::controllers_of(*frontend).size();
    }
    if (has <= 2) {
        return {};
    }
    const bool is_top = model::is_multi_active(volume);
    return fmt::format(", or reduce the number with 'dnvmectl volume set {} --{} {}'",
                       model::name_of_whole(volume), is_top ? "controllers" : "standbys",
                       is_top ? has - 1 : has - 2);
}

/// Plans the steps of an evacuation. Each step is applied to the cluster at once, so that the next
/// one sees the remaining resources.
class Drain {
  public:
    Drain(model::Cluster& cluster, const store::Statuses& statuses, std::string node)
        : cluster_(cluster),
          statuses_(statuses),
          topology_(cluster),
          node_(std::move(node)),
          absent_(unusable_disks(cluster, statuses)) {}

    /// The next step of the volume @p name, or nullopt if it does not have to move.
    Result<std::optional<Step>> next(const std::string& name);

  private:
    [[nodiscard]] Result<std::optional<Step>> find(const v1::Volume& volume);
    [[nodiscard]] bool is_here(const v1::LogicalDisk& member) const {
        return topology_.node_of(member) == node_;
    }
    [[nodiscard]] bool is_there(const std::string& disk_uuid) const {
        const v1::Disk* disk = topology_.disk(disk_uuid);
        return disk != nullptr && !absent_.contains(disk->name());
    }
    [[nodiscard]] bool is_there(const v1::LogicalDisk& member) const {
        return model::all_disks(member, [this](const std::string& uuid) { return is_there(uuid); });
    }
    Result<std::optional<Step>> evacuate_frontend(const v1::Volume& volume, bool for_good);
    Result<Step> give_away(const v1::Volume& volume);
    Result<Step> move_standby(v1::Volume volume, std::uint32_t number);
    Result<Step> move_members(v1::Volume volume);
    [[nodiscard]] bool has_only_copy_here(const v1::Volume& volume) const;
    [[nodiscard]] bool is_copied(const v1::Volume& volume, plan::MemberNumber number) const;
    [[nodiscard]] Status check_move(const v1::Volume& volume, plan::MemberNumber number) const;
    [[nodiscard]] Status check_readable(const v1::LogicalDisk& member) const;
    [[nodiscard]] Status check_apart(const v1::Volume& volume, plan::MemberNumber number,
                                     const std::string& to) const;
    Result<std::string> move_member(v1::Volume& volume, plan::MemberNumber number);

    model::Cluster& cluster_;
    const store::Statuses& statuses_;
    const model::Topology topology_;
    const std::string node_;
    const std::set<std::string> absent_;
};

Result<std::optional<Step>> Drain::next(const std::string& name) {
    auto step = find(cluster_.volumes.at(name));
    if (step && *step) {
        model::put(cluster_, (*step)->volume);
    }
    return step;
}

Result<std::optional<Step>> Drain::find(const v1::Volume& volume) {
    const bool for_good = cluster_.nodes.at(node_).evacuation().kind() == v1::Evacuation::DRAIN;
    const bool owns = topology_.node_of(volume) == node_;
    // The destination of a flatten is discarded instead of being moved.
    if (volume.deleting() || volume.retires() || volume.has_copy_of() ||
        !(owns || (for_good && topology_.nodes_of(volume).contains(node_)))) {
        return std::nullopt;
    }
    if (std::string flaw = model::why_invalid(topology_, volume); !flaw.empty()) {
        return fail(Code::precondition, std::move(flaw));
    }
    if (volume.has_replica()) {
        return for_good ? fail(Code::precondition, model::how_to_move_replica(volume))
                        : Result<std::optional<Step>>();
    }
    if (model::is_active_active(volume) && owns) {
        return evacuate_frontend(volume, for_good);
    }
    if (model::is_active_active(volume)) {
        return std::nullopt;
    }
    if (!model::has_served(volume)) {
        return fail(Code::conflict, "its last owner change is not complete yet");
    }
    if (for_good && has_only_copy_here(volume)) {
        return move_members(volume);  // move the only copy of the data before the owner
    }
    if (owns) {
        return give_away(volume);
    }
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        if (topology_.node_of(volume, number) == node_) {
            return move_standby(volume, number);
        }
    }
    if (model::is_multi_active(volume)) {
        return std::nullopt;  // the legs are evacuated as separate volumes
    }
    return move_members(volume);
}

/// Evacuates one frontend of an active-active volume. The other frontends continue to serve.
Result<std::optional<Step>> Drain::evacuate_frontend(const v1::Volume& volume, bool for_good) {
    if (volume.fenced() && !for_good) {
        return std::nullopt;
    }
    if (volume.fenced() && !model::is_fence_complete(volume)) {
        return fail(Code::conflict, "its in-flight writes are not completely fenced yet");
    }
    if (volume.fenced()) {
        return move_standby(volume, 0);
    }
    if (!is_served_without(cluster_, statuses_, volume)) {
        return fail(Code::precondition,
                    "no other controller serves it on a node that stays in service");
    }
    if (auto reached = check_hosts_have_another(cluster_, statuses_, volume); !reached) {
        return pass(reached.error());
    }
    v1::Volume changed = volume;
    model::fence(changed);
    changed.mutable_owner_change()->set_reason(fmt::format("node {} is being evacuated", node_));
    model::record_decision(changed, unix_now_ms());
    return Step{
        .volume = std::move(changed),
        .words = {fmt::format("volume {} is served by its other controllers only", volume.name())}};
}

Result<Step> Drain::give_away(const v1::Volume& volume) {
    auto changed = begin_owner_change(cluster_, statuses_, node_, volume);
    if (!changed) {
        return pass(changed.error());
    }
    if (auto follow = check_hosts_follow(topology_, statuses_, volume, changed->owner()); !follow) {
        return pass(follow.error());
    }
    model::record_decision(*changed, unix_now_ms());
    const std::string words =
        fmt::format("volume {} moves to node {}", volume.name(), topology_.node_of(*changed));
    return Step{.volume = std::move(*changed), .words = {words}};
}

/// A standby's frontend only holds I/O, so it can move without an owner change.
Result<Step> Drain::move_standby(v1::Volume volume, std::uint32_t number) {
    auto nodes = model::nodes_for_controller(cluster_, volume);
    const std::set<std::string> excluded =
        plan::excluded_nodes(cluster_, model::rules_of(cluster_, volume));
    std::erase_if(nodes, [&](const auto& node) {
        return !statuses_.online.contains(node) || excluded.contains(node) ||
               model::must_release(volume, node);
    });
    if (nodes.empty()) {
        return fail(Code::precondition,
                    fmt::format("no node is eligible for its controller {}: every other node "
                                "already has a controller of the volume, is offline, is excluded, "
                                "or accepts no new placements; add a node{}",
                                number, how_to_have_fewer(cluster_, volume)));
    }
    if (auto remain = check_saved_portals_remain(volume, number);
        !remain && statuses_.online.contains(node_)) {
        return pass(remain.error());
    }
    forget_saved_portals(volume, number);
    model::note_unreleased(volume);
    const std::string& to = nodes.front();
    std::string preferred_owner = topology_.node_of(volume, 0);
    const std::uint32_t id_range =
        model::take_id_range(volume, model::frontends_of(cluster_, volume));
    if (number == 0) {
        preferred_owner = to;
        volume.set_id_range(id_range);
    } else {
        v1::Controller& standby = *volume.mutable_standbys(static_cast<int>(number) - 1);
        standby.set_node(to);
        standby.set_id_range(id_range);
    }
    model::settle(cluster_, volume, preferred_owner);
    const std::string words =
        fmt::format("controller {} of volume {} moves to node {}", number, volume.name(), to);
    return Step{.volume = std::move(volume), .words = {words}};
}

bool Drain::has_only_copy_here(const v1::Volume& volume) const {
    return volume.redundancy() == v1::REDUNDANCY_NONE &&
           std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
               return std::ranges::any_of(model::LogicalDisks(leg),
                                          [&](const auto& m) { return is_here(m); });
           });
}

/// Whether the member stays in use until it has been copied. Otherwise it is dropped and rebuilt.
bool Drain::is_copied(const v1::Volume& volume, plan::MemberNumber number) const {
    const v1::LogicalDisk& member = volume.legs(number.leg).members(number.member);
    return volume.redundancy() == v1::REDUNDANCY_NONE ||
           (member.sync() == v1::LogicalDisk::IN_SYNC && is_there(member));
}

/// Checks that the only member of a leg can be copied.
Status Drain::check_readable(const v1::LogicalDisk& member) const {
    for (const std::string& uuid : model::disks_of(member)) {
        // A faulty disk may still be readable.
        if (const auto* reported = find_disk(statuses_, topology_.disk(uuid));
            reported == nullptr || reported->path().empty()) {
            return fail(
                Code::precondition,
                fmt::format(
                    "it has no redundancy, and disk {} is missing, so its data cannot be copied",
                    topology_.disk_name(uuid)));
        }
    }
    return {};
}

/// Moves one member of a leg at a time, and only while the others are in sync. A move gets a new
/// destination if its present one is on this node or is not usable.
Status Drain::check_move(const v1::Volume& volume, plan::MemberNumber number) const {
    if (volume.placement().pinned()) {
        return fail(
            Code::precondition,
            "its disks were chosen manually: move its members with 'dnvmectl disk replace'");
    }
    const v1::Leg& leg = volume.legs(number.leg);
    const v1::LogicalDisk& member = leg.members(number.member);
    if (!leg.formatted()) {
        return fail(Code::conflict, fmt::format("its leg {} is still being created", number.leg));
    }
    if (member.has_successor() && !is_here(member.successor()) && is_there(member.successor())) {
        return fail(Code::conflict,
                    fmt::format("its leg {} is being copied to another disk", number.leg));
    }
    if (volume.redundancy() == v1::REDUNDANCY_NONE) {
        return check_readable(member);
    }
    const bool others = std::ranges::all_of(leg.members(), [&](const v1::LogicalDisk& other) {
        return is_here(other) || (other.sync() == v1::LogicalDisk::IN_SYNC && is_there(other));
    });
    const auto there = [this](const std::string& disk) { return is_there(disk); };
    if (!others || !plan::can_do_without(volume, leg, member.disk_uuid(), there)) {
        return fail(Code::conflict, "its members on other nodes are not all in sync and available");
    }
    if (plan::has_scrub_findings(volume) && is_copied(volume, number)) {
        return fail(Code::precondition,
                    "a scrub has found problems, so this may be the only good copy: run 'dnvmectl "
                    "volume repair' first");
    }
    if (const std::string owner = topology_.node_of(volume); !statuses_.online.contains(owner)) {
        return fail(Code::conflict,
                    fmt::format("node {}, which would rebuild it, is offline", owner));
    }
    return {};
}

/// A temporary outage of another node must not make members of a leg share node @p to permanently.
Status Drain::check_apart(const v1::Volume& volume, plan::MemberNumber number,
                          const std::string& to) const {
    const v1::Leg& leg = volume.legs(number.leg);
    if (!topology_.has_member_on(leg, to)) {
        return {};
    }
    model::Cluster all_back = cluster_;
    for (const std::string& node : model::evacuating_nodes(cluster_, v1::Evacuation::MAINTENANCE)) {
        all_back.nodes.at(node).clear_evacuation();
    }
    const auto better = plan::place_member(all_back, volume, number, {}, unix_now());
    if (!better || topology_.has_member_on(leg, topology_.node_of(*better))) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("it would share node {} with another member, so it waits until {} "
                            "accepts new members again, or is deleted",
                            to, topology_.where(*better)));
}

Result<std::string> Drain::move_member(v1::Volume& volume, plan::MemberNumber number) {
    const std::string name = fmt::format("member {}.{}", number.leg, number.member);
    auto placed = plan::place_member(cluster_, volume, number, absent_, unix_now());
    if (!placed) {
        return pass(placed.error(), name);
    }
    const v1::Disk& disk = *topology_.disk(placed->disk_uuid());
    if (auto apart = check_apart(volume, number, disk.node()); !apart) {
        return pass(apart.error(), name);
    }
    (is_copied(volume, number) ? plan::move_member : plan::replace_member)(volume, number, *placed);
    // Apply the move at once, so that the placement of the next member accounts for it.
    model::settle(cluster_, volume, topology_.node_of(volume, 0));
    return fmt::format("{} of volume {} moves to disk {} of node {}", name, volume.name(),
                       topology_.disk_names(*placed), disk.node());
}

/// Moves the first member of each leg that is on this node, or is being copied to it.
Result<Step> Drain::move_members(v1::Volume volume) {
    Step step{.volume = {}, .words = {}, .rebuilds = true};
    Status last;
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        const auto& members = volume.legs(leg).members();
        const auto here = std::ranges::find_if(members, [&](const v1::LogicalDisk& member) {
            return is_here(member) || (member.has_successor() && is_here(member.successor()));
        });
        if (here == members.end()) {
            continue;
        }
        const plan::MemberNumber number{.leg = leg,
                                        .member = static_cast<int>(here - members.begin())};
        if (auto can = check_move(volume, number); !can) {
            last = can;
            continue;
        }
        const auto moved = move_member(volume, number);
        if (!moved) {
            return pass(moved.error());
        }
        step.words.push_back(*moved);
        cluster_.volumes.at(volume.name()) = volume;
    }
    if (step.words.empty()) {
        return pass(last.error());
    }
    step.volume = std::move(volume);
    return step;
}

/// The record as it will be when the pending steps have completed.
v1::Volume finished(v1::Volume volume) {
    volume.clear_owner_change();
    for (v1::Leg& leg : *volume.mutable_legs()) {
        for (v1::LogicalDisk& member : *leg.mutable_members()) {
            if (member.has_successor() &&
                member.successor().fault_reason() == v1::LogicalDisk::FAULT_REASON_UNSPECIFIED) {
                model::end_move(member);
            } else if (member.fault_reason() == v1::LogicalDisk::FAULT_REASON_UNSPECIFIED) {
                member.set_sync(v1::LogicalDisk::IN_SYNC);
            }
        }
    }
    return volume;
}

/// Clears the reported connections, so that missing ones do not make a drain fail its check. The
/// drain waits for hosts to connect, and nodes report new connections only after some seconds.
store::Statuses with_hosts_everywhere(store::Statuses statuses) {
    for (auto& [node, status] : statuses.online) {
        status.clear_connected();
    }
    return statuses;
}

/// A deleted node without a daemon will never report that it has released the legs. It is safe to
/// drop that node, because an owner that serves has already waited for its lease.
std::vector<Step> forget_deleted_nodes(const model::Cluster& cluster,
                                       const store::Statuses& statuses) {
    std::vector<Step> steps;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        const auto gone = std::ranges::find_if(volume.unreleased(), [&](const auto& node) {
            return !cluster.nodes.contains(node) && !statuses.online.contains(node);
        });
        if (gone != volume.unreleased().end() && model::has_served(volume)) {
            Step step{
                .volume = volume,
                .words = {fmt::format("volume {} no longer waits for node {}, which was deleted",
                                      name, *gone)}};
            model::record_release_of(step.volume, *gone);
            steps.push_back(std::move(step));
        }
    }
    return steps;
}

/// Counts the controller and the members of the volume on @p node.
std::uint32_t count_parts(const model::Topology& topology, const v1::Volume& volume,
                          const std::string& node) {
    std::uint32_t parts = topology.has_controller_on(volume, node) ? 1 : 0;
    for (const v1::Leg& leg : volume.legs()) {
        parts += static_cast<std::uint32_t>(std::ranges::count_if(
            model::LogicalDisks(leg),
            [&](const auto& member) { return topology.node_of(member) == node; }));
    }
    return parts;
}

}  // namespace

std::vector<Step> next_steps(const model::Cluster& recorded, const store::Statuses& statuses) {
    std::vector<Step> steps = forget_deleted_nodes(recorded, statuses);
    if (!steps.empty() || std::ranges::none_of(recorded.nodes, [](const auto& one) {
            return one.second.has_evacuation();
        })) {
        return steps;
    }
    model::Cluster cluster = recorded;
    std::set<std::string> changed;
    int rebuilds = count_rebuilds(cluster, statuses);
    for (const auto& [node, record] : cluster.nodes) {
        if (!record.has_evacuation()) {
            continue;
        }
        Drain drain(cluster, statuses, node);
        for (const auto& [name, volume] : model::base_volumes(cluster)) {
            auto step = changed.contains(name) ? std::optional<Step>()
                                               : drain.next(name).value_or(std::nullopt);
            if (!step || (step->rebuilds && rebuilds >= kMostRebuilds)) {
                continue;
            }
            rebuilds += step->rebuilds ? static_cast<int>(step->words.size()) : 0;
            changed.insert(name);
            steps.push_back(std::move(*step));
        }
    }
    return steps;
}

Remains remains_on(const model::Cluster& cluster, const v1::Node& node) {
    const model::Topology topology(cluster);
    const bool for_good = node.evacuation().kind() == v1::Evacuation::DRAIN;
    Remains remains;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        const bool owns = topology.node_of(volume) == node.name() && !volume.fenced();
        const std::uint32_t parts =
            (owns ? 1 : 0) + (for_good ? count_parts(topology, volume, node.name()) : 0);
        remains.volumes += parts == 0 ? 0 : 1;
        remains.parts += parts;
    }
    return remains;
}

void begin_evacuation(const model::Cluster& cluster, v1::Node& node, v1::Evacuation::Kind kind) {
    node.mutable_evacuation()->set_kind(kind);
    node.mutable_evacuation()->set_since_unix_s(unix_now());
    node.mutable_evacuation()->set_parts(remains_on(cluster, node).parts);
}

std::vector<std::string> obstacles(model::Cluster cluster, const store::Statuses& statuses,
                                   const std::string& node) {
    std::vector<std::string> found;
    Drain drain(cluster, statuses, node);
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (const auto step = drain.next(name); !step) {
            found.push_back(fmt::format("volume {}: {}", name, step.error().message()));
        }
    }
    return found;
}

Result<std::vector<std::string>> all_steps(model::Cluster cluster, const store::Statuses& statuses,
                                           const std::string& node) {
    std::vector<std::string> words;
    std::vector<std::string> reasons;
    const store::Statuses connected = with_hosts_everywhere(statuses);
    Drain drain(cluster, connected, node);
    std::vector<std::string> names;
    std::ranges::transform(model::base_volumes(cluster), std::back_inserter(names),
                           [](const auto& entry) { return entry.first; });
    // A multi-active volume can move only after the data of its legs has moved.
    std::stable_partition(names.begin(), names.end(), [&](const auto& name) {
        return !model::is_multi_active(cluster.volumes.at(name));
    });
    for (const std::string& name : names) {
        v1::Volume& volume = cluster.volumes.at(name);
        if (volume.redundancy() == v1::REDUNDANCY_NONE ||
            std::ranges::any_of(volume.legs(), model::is_moving)) {
            model::put(cluster, finished(volume));
        }
        auto step = drain.next(name);
        while (step && *step) {
            words.insert(words.end(), (*step)->words.begin(), (*step)->words.end());
            model::put(cluster, finished(volume));
            step = drain.next(name);
        }
        if (!step) {
            reasons.push_back(fmt::format("volume '{}': {}", name, step.error().message()));
        }
    }
    if (!reasons.empty()) {
        return fail(Code::precondition, fmt::format("{}", fmt::join(reasons, "; ")));
    }
    return words;
}

}  // namespace dnvme::daemon
