// SPDX-License-Identifier: Apache-2.0
#include "drain.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/unix_time.h"
#include "departure.h"
#include "model/controller_nodes.h"
#include "model/controllers.h"
#include "model/fronts.h"
#include "model/handover.h"
#include "model/moves.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/sense.h"
#include "model/spread.h"
#include "node_status.h"
#include "plan/new_member.h"
#include "plan/stock.h"
#include "rebuilds.h"

namespace dnvme::daemon {

namespace {

/// ", or ..." if the volume can do with one controller less, and still change its owner.
std::string how_to_have_fewer(const model::Cluster& cluster, const v1::Volume& volume) {
    std::size_t has = 0;
    for (const v1::Volume* front : model::fronts_of(cluster, volume)) {
        has += front->retires() ? 0 : model::controllers_of(*front).size();
    }
    if (has <= 2) {
        return {};
    }
    const bool is_top = model::is_spread(volume);
    return fmt::format(", or do with one less: 'dnvmectl volume set {} --{} {}'",
                       model::name_of_whole(volume), is_top ? "controllers" : "standbys",
                       is_top ? has - 1 : has - 2);
}

/// Finds steps, and counts each in at once: the next one gets what is left.
class Drain {
  public:
    Drain(model::Cluster& cluster, const store::Statuses& statuses, std::string node)
        : cluster_(cluster),
          statuses_(statuses),
          places_(cluster),
          node_(std::move(node)),
          absent_(unusable_disks(cluster, statuses)) {}

    /// Of the volume of this name; nothing if it may stay as it is.
    Result<std::optional<Step>> next(const std::string& name);

  private:
    [[nodiscard]] Result<std::optional<Step>> find(const v1::Volume& volume);
    [[nodiscard]] bool is_here(const v1::LogicalDisk& member) const {
        return places_.node_of(member) == node_;
    }
    [[nodiscard]] bool is_there(const std::string& disk_uuid) const {
        const v1::Disk* disk = places_.disk(disk_uuid);
        return disk != nullptr && !absent_.contains(disk->name());
    }
    Result<std::optional<Step>> leave_front(const v1::Volume& volume, bool for_good);
    Result<Step> give_away(const v1::Volume& volume);
    Result<Step> move_standby(v1::Volume volume, std::uint32_t number);
    Result<Step> move_members(v1::Volume volume);
    [[nodiscard]] bool has_only_copy_here(const v1::Volume& volume) const;
    [[nodiscard]] Status check_rebuild(const v1::Volume& volume, plan::MemberNumber number) const;
    [[nodiscard]] Status check_copy(const v1::Volume& volume, int number) const;
    [[nodiscard]] Status check_apart(const v1::Volume& volume, plan::MemberNumber number,
                                     const std::string& to) const;
    Result<std::string> move_member(v1::Volume& volume, plan::MemberNumber number);

    model::Cluster& cluster_;
    const store::Statuses& statuses_;
    const model::Places places_;
    const std::string node_;
    const std::set<std::string> absent_;
};

Result<std::optional<Step>> Drain::next(const std::string& name) {
    v1::Volume& volume = cluster_.volumes.at(name);
    auto step = find(volume);
    if (step && *step) {
        volume = (*step)->volume;
    }
    return step;
}

Result<std::optional<Step>> Drain::find(const v1::Volume& volume) {
    const bool for_good = cluster_.nodes.at(node_).leave().kind() == v1::Leave::DRAIN;
    const bool owns = places_.node_of(volume) == node_;
    if (volume.deleting() || volume.retires() ||
        !(owns || (for_good && places_.nodes_of(volume).contains(node_)))) {
        return std::nullopt;
    }
    if (std::string flaw = model::why_senseless(places_, volume); !flaw.empty()) {
        return fail(Code::precondition, std::move(flaw));
    }
    if (model::is_active_active(volume) && owns) {
        return leave_front(volume, for_good);
    }
    if (model::is_active_active(volume)) {
        return std::nullopt;
    }
    if (!model::has_served(volume)) {
        return fail(Code::conflict, "its last change of owner is not done yet");
    }
    if (for_good && has_only_copy_here(volume)) {
        return move_members(volume);  // no owner leaves a node that has data which no other has
    }
    if (owns) {
        return give_away(volume);
    }
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        if (places_.node_of(volume, number) == node_) {
            return move_standby(volume, number);
        }
    }
    if (model::is_spread(volume)) {
        return std::nullopt;  // its legs leave by themselves
    }
    return move_members(volume);
}

/// Of a volume that other controllers go on to serve.
Result<std::optional<Step>> Drain::leave_front(const v1::Volume& volume, bool for_good) {
    if (volume.shut() && !for_good) {
        return std::nullopt;
    }
    if (volume.shut() && !model::is_shut_off(volume)) {
        return fail(Code::conflict, "what it has on its way is not all fenced off yet");
    }
    if (volume.shut()) {
        return move_standby(volume, 0);
    }
    if (!is_served_without(cluster_, statuses_, volume)) {
        return fail(Code::precondition,
                    "no other of its controllers serves it on a node that stays");
    }
    if (auto reached = check_hosts_have_another(cluster_, statuses_, volume); !reached) {
        return pass(reached.error());
    }
    v1::Volume changed = volume;
    model::shut(changed);
    changed.mutable_handover()->set_reason(fmt::format("node {} takes its leave", node_));
    model::record_decision(changed, unix_now_ms());
    return Step{
        .volume = std::move(changed),
        .words = {fmt::format("volume {} is served by its other controllers only", volume.name())}};
}

Result<Step> Drain::give_away(const v1::Volume& volume) {
    auto changed = hand_over(cluster_, statuses_, node_, volume);
    if (!changed) {
        return pass(changed.error());
    }
    if (auto follow = check_hosts_follow(places_, statuses_, volume, changed->owner()); !follow) {
        return pass(follow.error());
    }
    model::record_decision(*changed, unix_now_ms());
    const std::string words =
        fmt::format("volume {} goes to node {}", volume.name(), places_.node_of(*changed));
    return Step{.volume = std::move(*changed), .words = {words}};
}

/// Its front holds, wherever it is: there is nothing to hand over.
Result<Step> Drain::move_standby(v1::Volume volume, std::uint32_t number) {
    auto nodes = model::nodes_for_controller(cluster_, volume);
    const std::set<std::string> excluded =
        plan::excluded_nodes(cluster_, model::rules_of(cluster_, volume));
    std::erase_if(nodes, [&](const auto& node) {
        return !statuses_.online.contains(node) || excluded.contains(node) ||
               model::has_to_let_go(volume, node);
    });
    if (nodes.empty()) {
        return fail(
            Code::precondition,
            fmt::format("its controller {} has nowhere to go: every other node has one of "
                        "its controllers already, is offline, excluded, or takes nothing new; "
                        "add a node{}",
                        number, how_to_have_fewer(cluster_, volume)));
    }
    model::note_unreleased(volume);
    const std::string& to = nodes.front();
    std::string home = places_.node_of(volume, 0);
    if (number == 0) {
        home = to;
    } else {
        volume.mutable_standbys(static_cast<int>(number) - 1)->set_node(to);
    }
    if (auto settled = model::settle(cluster_, volume, home); !settled) {
        return pass(settled.error());
    }
    const std::string words =
        fmt::format("controller {} of volume {} goes to node {}: hosts connect to it there", number,
                    volume.name(), to);
    return Step{.volume = std::move(volume), .words = {words}};
}

bool Drain::has_only_copy_here(const v1::Volume& volume) const {
    return volume.redundancy() == v1::REDUNDANCY_NONE &&
           std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
               return std::ranges::any_of(leg.members(), [&](const auto& m) { return is_here(m); });
           });
}

/// Of the leg with this number, which has no redundancy.
Status Drain::check_copy(const v1::Volume& volume, int number) const {
    const v1::Leg& leg = volume.legs(number);
    const v1::Disk& disk = *places_.disk(leg.members(0).disk_uuid());
    // One that is in trouble may still give what is on it.
    if (const auto* told = find_disk(statuses_, &disk); told == nullptr || told->path().empty()) {
        return fail(Code::precondition,
                    fmt::format("it has no redundancy, and disk {} is not there to be copied from",
                                disk.name()));
    }
    if (const auto may = plan::check_may_move(volume, leg); !may) {
        return fail(Code::conflict, fmt::format("its leg {} {}", number, may.error().message()));
    }
    return {};
}

/// Of each leg one at a time, and only while the others are in sync: it loses no more redundancy
/// than it has to.
Status Drain::check_rebuild(const v1::Volume& volume, plan::MemberNumber number) const {
    if (volume.placement().pinned()) {
        return fail(Code::precondition,
                    "its disks were chosen by hand: 'dnvmectl disk replace' moves what is on them");
    }
    if (plan::is_only_copy(volume, number)) {
        return check_copy(volume, number.leg);
    }
    const v1::Leg& leg = volume.legs(number.leg);
    const v1::LogicalDisk& member = leg.members(number.member);
    const bool others = std::ranges::all_of(leg.members(), [&](const v1::LogicalDisk& other) {
        return is_here(other) ||
               (other.sync() == v1::LogicalDisk::IN_SYNC && is_there(other.disk_uuid()));
    });
    const auto there = [this](const std::string& disk) { return is_there(disk); };
    if (!others || !plan::can_do_without(volume, leg, member.disk_uuid(), there)) {
        return fail(Code::conflict, "its members on other nodes are not all in sync and there");
    }
    if (plan::has_scrub_findings(volume) && member.sync() == v1::LogicalDisk::IN_SYNC &&
        is_there(member.disk_uuid())) {
        return fail(Code::precondition,
                    "a scrub has found problems, so this may be the only good copy: run 'dnvmectl "
                    "volume repair' first");
    }
    if (const std::string owner = places_.node_of(volume); !statuses_.online.contains(owner)) {
        return fail(Code::conflict,
                    fmt::format("node {}, which would rebuild it, is offline", owner));
    }
    return {};
}

/// Members of a leg do not come to share node @p to for good because another one is away for a
/// while.
Status Drain::check_apart(const v1::Volume& volume, plan::MemberNumber number,
                          const std::string& to) const {
    const v1::Leg& leg = volume.legs(number.leg);
    if (!places_.has_member_on(leg, to)) {
        return {};
    }
    model::Cluster all_back = cluster_;
    for (const std::string& node : model::nodes_on_leave(cluster_, v1::Leave::MAINTENANCE)) {
        all_back.nodes.at(node).clear_leave();
    }
    const auto better = plan::place_member(all_back, volume, number, {}, unix_now());
    if (!better || places_.has_member_on(leg, places_.node_of(*better))) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("it would share node {} with another member, and waits until {} takes "
                            "new ones again, or is deleted",
                            to, places_.where(*better)));
}

Result<std::string> Drain::move_member(v1::Volume& volume, plan::MemberNumber number) {
    const std::string name = fmt::format("member {}.{}", number.leg, number.member);
    auto placed = plan::place_member(cluster_, volume, number, absent_, unix_now());
    if (!placed) {
        return pass(placed.error(), name);
    }
    const v1::Disk& disk = *places_.disk(placed->disk_uuid());
    if (auto apart = check_apart(volume, number, disk.node()); !apart) {
        return pass(apart.error(), name);
    }
    plan::replace_member(volume, number, std::move(*placed));
    // Settled at once, so that the next member finds the disk as it will be.
    if (auto settled = model::settle(cluster_, volume, places_.node_of(volume, 0)); !settled) {
        return pass(settled.error(), name);
    }
    return fmt::format("{} of volume {} goes to disk {} of node {}", name, volume.name(),
                       disk.name(), disk.node());
}

/// The first one of each leg; but no copy is made to where it could not stay.
Result<Step> Drain::move_members(v1::Volume volume) {
    Step step{.volume = {}, .words = {}, .rebuilds = true};
    Status last;
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        const auto& members = volume.legs(leg).members();
        const auto here = std::ranges::find_if(members, [&](const auto& m) { return is_here(m); });
        if (here == members.end()) {
            continue;
        }
        const bool leaves_too =
            model::is_moving(volume, volume.legs(leg)) && is_here(members[model::kSuccessor]);
        const plan::MemberNumber number{
            .leg = leg,
            .member = leaves_too ? model::kSuccessor : static_cast<int>(here - members.begin())};
        if (auto can = check_rebuild(volume, number); !can) {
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

/// As if it had come true.
v1::Volume finished(v1::Volume volume) {
    volume.clear_handover();
    for (v1::Leg& leg : *volume.mutable_legs()) {
        for (v1::LogicalDisk& member : *leg.mutable_members()) {
            if (member.trouble() == v1::LogicalDisk::TROUBLE_UNSPECIFIED) {
                member.set_sync(v1::LogicalDisk::IN_SYNC);
            }
        }
        if (model::is_moving(volume, leg) &&
            leg.members(model::kSuccessor).sync() == v1::LogicalDisk::IN_SYNC) {
            model::end_move(leg);
        }
    }
    return volume;
}

/// Hosts that have yet to connect are no reason to refuse: they are waited for, and nodes tell of
/// them seconds later.
store::Statuses with_hosts_everywhere(store::Statuses statuses) {
    for (auto& [node, status] : statuses.online) {
        status.clear_connected();
    }
    return statuses;
}

/// A node that was deleted, and whose daemon is gone, will never say that it has let go. An owner
/// that serves has waited for its lease.
std::vector<Step> forget_deleted_nodes(const model::Cluster& cluster,
                                       const store::Statuses& statuses) {
    std::vector<Step> steps;
    for (const auto& [name, volume] : cluster.volumes) {
        const auto gone = std::ranges::find_if(volume.unreleased(), [&](const auto& node) {
            return !cluster.nodes.contains(node) && !statuses.online.contains(node);
        });
        if (gone != volume.unreleased().end() && model::has_served(volume)) {
            Step step{.volume = volume,
                      .words = {fmt::format("volume {} forgets node {}, which was deleted", name,
                                            *gone)}};
            model::record_let_go_of(step.volume, *gone);
            steps.push_back(std::move(step));
        }
    }
    return steps;
}

/// Its controller and its members on @p node.
std::uint32_t count_parts(const model::Places& places, const v1::Volume& volume,
                          const std::string& node) {
    std::uint32_t parts = places.has_controller_on(volume, node) ? 1 : 0;
    for (const v1::Leg& leg : volume.legs()) {
        parts += static_cast<std::uint32_t>(std::ranges::count_if(
            leg.members(), [&](const auto& member) { return places.node_of(member) == node; }));
    }
    return parts;
}

}  // namespace

std::vector<Step> next_steps(const model::Cluster& recorded, const store::Statuses& statuses) {
    std::vector<Step> steps = forget_deleted_nodes(recorded, statuses);
    if (!steps.empty() || std::ranges::none_of(recorded.nodes, [](const auto& one) {
            return one.second.has_leave();
        })) {
        return steps;
    }
    model::Cluster cluster = recorded;
    std::set<std::string> changed;
    int rebuilds = count_rebuilds(cluster, statuses);
    for (const auto& [node, record] : cluster.nodes) {
        if (!record.has_leave()) {
            continue;
        }
        Drain drain(cluster, statuses, node);
        for (const auto& [name, volume] : cluster.volumes) {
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
    const model::Places places(cluster);
    const bool for_good = node.leave().kind() == v1::Leave::DRAIN;
    Remains remains;
    for (const auto& [name, volume] : cluster.volumes) {
        const bool owns = places.node_of(volume) == node.name() && !volume.shut();
        const std::uint32_t parts =
            (owns ? 1 : 0) + (for_good ? count_parts(places, volume, node.name()) : 0);
        remains.volumes += parts == 0 ? 0 : 1;
        remains.parts += parts;
    }
    return remains;
}

void begin_leave(const model::Cluster& cluster, v1::Node& node, v1::Leave::Kind kind) {
    node.mutable_leave()->set_kind(kind);
    node.mutable_leave()->set_since_unix_s(unix_now());
    node.mutable_leave()->set_parts(remains_on(cluster, node).parts);
}

std::vector<std::string> obstacles(model::Cluster cluster, const store::Statuses& statuses,
                                   const std::string& node) {
    std::vector<std::string> found;
    Drain drain(cluster, statuses, node);
    for (const auto& [name, volume] : cluster.volumes) {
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
    std::ranges::transform(cluster.volumes, std::back_inserter(names),
                           [](const auto& entry) { return entry.first; });
    // What stands on legs cannot leave before their data has.
    std::stable_partition(names.begin(), names.end(), [&](const auto& name) {
        return !model::is_spread(cluster.volumes.at(name));
    });
    for (const std::string& name : names) {
        v1::Volume& volume = cluster.volumes.at(name);
        if (volume.redundancy() == v1::REDUNDANCY_NONE) {
            volume = finished(volume);  // a copy that is under way
        }
        auto step = drain.next(name);
        while (step && *step) {
            words.insert(words.end(), (*step)->words.begin(), (*step)->words.end());
            volume = finished(volume);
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
