// SPDX-License-Identifier: Apache-2.0
#include "ha/owner_choice.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "ha/standby_choice.h"
#include "ha/stuck_owner.h"
#include "ha/switchover.h"
#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/tie_breaker.h"
#include "model/topology.h"
#include "model/validity.h"

namespace dnvme::daemon {

namespace {

using Hosts = std::set<std::string>;
/// The connected hosts by controller number. Includes the owner and the standbys on nodes that are
/// not being evacuated, if their nodes report connections.
using Reached = std::map<std::uint32_t, Hosts>;

/// Where a volume should move, and why.
struct Target {
    std::uint32_t owner = 0;
    std::string reason;
    /// Set for a forced change: how long the cause must persist. Not set for a switchover.
    std::optional<std::chrono::seconds> forced_after{};
    bool counts = true;  ///< whether the change starts the backoff for automatic switchovers
};

/// Whether forcing is enough: an owner change is already in progress, or this is a frontend of an
/// active-active volume, whose hosts use the others.
bool needs_no_successor(const v1::Volume& volume) {
    return !model::is_release_settled(volume) || model::is_active_active(volume);
}

v1::Volume forced(v1::Volume volume, const std::string& reason, std::int64_t now_unix_ms) {
    if (model::is_active_active(volume) && !volume.fenced()) {
        model::fence(volume);
        model::record_decision(volume, now_unix_ms);
    }
    model::force_owner_change(volume);
    volume.mutable_owner_change()->set_reason(reason);
    return volume;
}

/// One evaluation of all volumes.
class PolicyPass {
  public:
    PolicyPass(const model::Cluster& cluster, HealthReport health, std::chrono::seconds failback,
               std::chrono::milliseconds timeout, OwnerChoice::Time now, std::int64_t now_unix_ms)
        : topology_(cluster),
          health_(health),
          reported_(health.connected_hosts()),
          failback_(failback),
          timeout_(timeout),
          now_(now),
          now_unix_ms_(now_unix_ms) {}

    void update(const v1::Volume& volume, OwnerChoice::View& view) const;
    [[nodiscard]] std::optional<v1::Volume> decide(const v1::Volume& volume,
                                                   const OwnerChoice::View& view) const;

  private:
    [[nodiscard]] Reached reached(const v1::Volume& volume) const;
    [[nodiscard]] bool is_preferred_owner_eligible(const v1::Volume& volume) const;
    [[nodiscard]] model::MemberTest has_sound_disk() const;
    [[nodiscard]] std::optional<model::TieBreaker> remote_winner(const v1::Volume& volume) const;
    [[nodiscard]] std::vector<std::uint32_t> open_to_hosts(const v1::Volume& volume) const;
    [[nodiscard]] std::vector<std::uint32_t> successors(const v1::Volume& volume) const;
    [[nodiscard]] std::set<std::string> nodes_with_hosts(const v1::Volume& volume) const;
    [[nodiscard]] bool has_hosts_on_other_nodes(const v1::Volume& volume) const;
    [[nodiscard]] bool waits_without_cause(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Target> follow_winner(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Target> force_away(const v1::Volume& volume, const std::string& why,
                                                   std::chrono::seconds after) const;
    [[nodiscard]] std::optional<Target> by_force(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Target> follow_hosts(const v1::Volume& volume,
                                                     const OwnerChoice::View& view) const;
    [[nodiscard]] bool cannot_start(const v1::Volume& top) const;
    [[nodiscard]] std::set<std::string> missed_by(const v1::Volume& leg) const;
    [[nodiscard]] std::optional<Target> follow_frontends(const v1::Volume& leg) const;
    [[nodiscard]] std::optional<Target> try_another(const v1::Volume& volume,
                                                    const OwnerChoice::View& view) const;
    [[nodiscard]] std::chrono::seconds failback_delay(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Target> fail_back(const v1::Volume& volume,
                                                  const OwnerChoice::View& view) const;
    [[nodiscard]] std::optional<Target> target(const v1::Volume& volume,
                                               const OwnerChoice::View& view) const;

    const model::Topology topology_;
    const HealthReport health_;
    const std::map<std::string, std::map<std::string, Hosts>> reported_;
    const std::chrono::seconds failback_;
    const std::chrono::milliseconds timeout_;
    const OwnerChoice::Time now_;
    const std::int64_t now_unix_ms_;
};

Reached PolicyPass::reached(const v1::Volume& volume) const {
    Reached reached;
    const auto nodes = reported_.find(volume.uuid());
    for (std::uint32_t number = 0;
         nodes != reported_.end() && model::has_controller(volume, number); ++number) {
        const std::string node = topology_.node_of(volume, number);
        const auto hosts = nodes->second.find(node);
        if (hosts != nodes->second.end() &&
            (number == volume.owner() || !topology_.is_evacuating(node))) {
            reached[number] = hosts->second;
        }
    }
    return reached;
}

/// Whether all members are in sync and no host would lose its path.
bool PolicyPass::is_preferred_owner_eligible(const v1::Volume& volume) const {
    const std::string preferred_owner = topology_.node_of(volume, volume.preferred_owner());
    if (!volume.has_preferred_owner() || !model::is_in_sync(volume) ||
        !health_.is_online(preferred_owner) || topology_.is_evacuating(preferred_owner) ||
        why_unfit(topology_, health_, volume, preferred_owner)) {
        return false;
    }
    const Reached all = reached(volume);
    return !topology_.has_hosts(volume) ||
           (all.contains(volume.owner()) && all.contains(volume.preferred_owner()) &&
            std::ranges::includes(all.at(volume.preferred_owner()), all.at(volume.owner())));
}

model::MemberTest PolicyPass::has_sound_disk() const {
    return [this](const v1::LogicalDisk& member) { return !health_.is_faulty(topology_, member); };
}

/// The winning side, if the node with the legs reports that it cannot reach that side. A leg whose
/// owner is changing does not count, because no node can reach it.
std::optional<model::TieBreaker> PolicyPass::remote_winner(const v1::Volume& volume) const {
    const auto reported = health_.volume(topology_.node_with_legs(volume), volume);
    if (!reported || reported->unreached.empty()) {
        return std::nullopt;
    }
    const auto is_reached = [&](const v1::LogicalDisk& member) {
        const v1::Volume* leg = topology_.leg(member);
        return !reported->unreached.contains(member.uuid()) ||
               (leg != nullptr && !model::has_served(*leg));
    };
    const model::TieBreaker winner(topology_, volume);
    return winner.is_out_of_reach(is_reached) && winner.has_all_data(has_sound_disk())
               ? std::optional(winner)
               : std::nullopt;
}

/// The controllers with a connected host; all controllers if no host is attached.
std::vector<std::uint32_t> PolicyPass::open_to_hosts(const v1::Volume& volume) const {
    const Reached all = reached(volume);
    std::vector<std::uint32_t> numbers;
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        if (!topology_.has_hosts(volume) || (all.contains(number) && !all.at(number).empty())) {
            numbers.push_back(number);
        }
    }
    return numbers;
}

/// Moves the volume to the winning side, unless hosts reach only the other side: the winning side
/// may then be the one that lost the network. A change to that side that is in progress is forced,
/// because the previous owner cannot release the legs without its members there.
std::optional<Target> PolicyPass::follow_winner(const v1::Volume& volume) const {
    const auto winner = remote_winner(volume);
    if (!winner) {
        return std::nullopt;
    }
    const auto is_inside = [&](const std::string& node) { return winner->has(node); };
    if (const auto nodes = nodes_with_hosts(volume);
        !nodes.empty() && std::ranges::none_of(nodes, is_inside)) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able =
        model::is_release_settled(volume) ? successors(volume) : std::vector{volume.owner()};
    std::erase_if(able, [&](auto number) { return !is_inside(topology_.node_of(volume, number)); });
    const auto next = best_standby(topology_, health_, volume, able);
    if (!next) {
        return std::nullopt;
    }
    return Target{.owner = *next,
                  .reason = fmt::format("node {} cannot reach {}", topology_.node_with_legs(volume),
                                        winner->words()),
                  .forced_after = timers::kOwnerStuck};
}

/// The fit standbys that hosts can use.
std::vector<std::uint32_t> PolicyPass::successors(const v1::Volume& volume) const {
    const std::vector<std::uint32_t> open = open_to_hosts(volume);
    std::vector<std::uint32_t> able = fit_standbys(topology_, health_, volume);
    std::erase_if(able, [&](auto number) { return std::ranges::count(open, number) == 0; });
    return able;
}

/// The nodes to which a host of this volume, or of a volume above it, is connected.
std::set<std::string> PolicyPass::nodes_with_hosts(const v1::Volume& volume) const {
    std::vector<const v1::Volume*> used = topology_.above(volume);
    used.push_back(&volume);
    std::set<std::string> nodes;
    for (const v1::Volume* one : used) {
        for (const std::string& node : topology_.controller_nodes(*one)) {
            if (health_.count_hosts(node, *one) > 0) {
                nodes.insert(node);
            }
        }
    }
    return nodes;
}

/// Whether a host is connected to a node without the legs, which shows that the network has not
/// failed for all nodes.
bool PolicyPass::has_hosts_on_other_nodes(const v1::Volume& volume) const {
    return std::ranges::any_of(nodes_with_hosts(volume), [&](const std::string& node) {
        return !topology_.has_legs_on(volume, node);
    });
}

std::optional<Target> PolicyPass::force_away(const v1::Volume& volume, const std::string& why,
                                             std::chrono::seconds after) const {
    const auto next = needs_no_successor(volume)
                          ? std::optional(volume.owner())
                          : best_standby(topology_, health_, volume, successors(volume));
    if (!next) {
        return std::nullopt;
    }
    return Target{.owner = *next, .reason = why, .forced_after = after};
}

std::optional<Target> PolicyPass::by_force(const v1::Volume& volume) const {
    if (auto won = follow_winner(volume)) {
        return won;
    }
    if (const auto why = why_stuck(topology_, health_, volume)) {
        return force_away(volume, *why, timers::kOwnerStuck);
    }
    const auto why = why_cut_off(topology_, health_, volume);
    return why && has_hosts_on_other_nodes(volume) ? force_away(volume, *why, timers::kOwnerCutOff)
                                                   : std::nullopt;
}

/// The timers keep running while the owner's node reports no connections.
void PolicyPass::update(const v1::Volume& volume, OwnerChoice::View& view) const {
    if (view.epoch != volume.epoch()) {
        view = {.epoch = volume.epoch(), .since = now_};
    }
    if (!model::is_taken_over(volume)) {
        view.since = now_;
    }
    const auto note = [this](std::optional<OwnerChoice::Time>& since, bool is_so) {
        since = is_so ? std::optional(since.value_or(now_)) : std::nullopt;
    };
    note(view.preferred_eligible, is_preferred_owner_eligible(volume));
    note(view.stuck, by_force(volume).has_value());
    view.missed.note(model::has_served(volume) && !missed_by(volume).empty(), now_);
    const Reached all = reached(volume);
    const auto owner = all.find(volume.owner());
    if (owner == all.end()) {
        return;
    }
    const bool lost = !std::ranges::includes(owner->second, view.at_owner);
    const auto due = now_ + (lost ? timers::kPathLost : timers::kPathNeverConnected);
    const auto before = std::exchange(view.due, {});
    for (const auto& [number, hosts] : all) {
        if (hosts.size() > owner->second.size()) {
            const auto earlier = before.find(number);
            view.due[number] = earlier == before.end() ? due : std::min(earlier->second, due);
        }
    }
    view.at_owner = owner->second;
}

/// Moves the volume to a controller that has had more hosts for long enough.
std::optional<Target> PolicyPass::follow_hosts(const v1::Volume& volume,
                                               const OwnerChoice::View& view) const {
    const Reached all = reached(volume);
    if (view.due.empty() || !all.contains(volume.owner())) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able = successors(volume);
    std::erase_if(able, [&](auto number) {
        return !view.due.contains(number) || view.due.at(number) > now_;
    });
    const auto best = best_standby(topology_, health_, volume, able);
    if (!best) {
        return std::nullopt;
    }
    return Target{.owner = *best,
                  .reason = fmt::format("hosts connected: {} to node {}, {} to node {}",
                                        all.at(*best).size(), topology_.node_of(volume, *best),
                                        all.at(volume.owner()).size(), topology_.node_of(volume))};
}

/// Whether the frontend was forced to its node or reinstated there, and fails to start. Its status
/// cannot name the unreachable leg, because no gate exists yet.
bool PolicyPass::cannot_start(const v1::Volume& top) const {
    const bool stays = top.owner_change().forced() || model::is_active_active(top);
    return stays && model::lacks_served(top) && waits_without_cause(top);
}

/// The nodes of the frontends above a leg, if none of them reaches it. A frontend that cannot
/// start, or is on the losing side, serves no host and sends no write that would alert the leg's
/// owner.
std::set<std::string> PolicyPass::missed_by(const v1::Volume& leg) const {
    std::set<std::string> nodes;
    for (const v1::Volume* top : topology_.above(leg)) {
        if (top->fenced()) {
            continue;
        }
        const bool is_stuck = cannot_start(*top);
        if (misses_leg(topology_, health_, *top, leg) ||
            (is_stuck && model::TieBreaker(topology_, leg).beats_owner(topology_.node_of(*top)))) {
            nodes.insert(topology_.node_of(*top));
        } else if (!is_stuck && !remote_winner(*top)) {
            return {};
        }
    }
    return nodes;
}

/// Moves a leg that its frontends cannot reach. A third node is best, because it may reach both
/// sides. The frontends' own nodes would lose the members on the owner's node, and may be the ones
/// that are cut off. A leg never leaves the winning side, because the volume moves there. It enters
/// that side by force, as in follow_winner().
std::optional<Target> PolicyPass::follow_frontends(const v1::Volume& leg) const {
    const std::set<std::string> missing = missed_by(leg);
    const std::string owner = topology_.node_of(leg);
    const model::TieBreaker winner(topology_, leg);
    std::vector<std::uint32_t> third;
    std::vector<std::uint32_t> own;
    for (const std::uint32_t number : successors(leg)) {
        const std::string node = topology_.node_of(leg, number);
        if (!winner.has(owner) || winner.has(node)) {
            (missing.contains(node) ? own : third).push_back(number);
        }
    }
    const bool goes_to_them = third.empty() && has_all_without(topology_, health_, leg, owner) &&
                              !why_cut_off(topology_, health_, leg);
    const auto next = best_standby(topology_, health_, leg, goes_to_them ? own : third);
    if (!next) {
        return std::nullopt;
    }
    const bool is_won = winner.is_entered_at(topology_.node_of(leg, *next), has_sound_disk());
    return Target{.owner = *next,
                  .reason = fmt::format("node {} cannot reach node {}", *missing.begin(), owner),
                  .forced_after = is_won ? std::optional(timers::kPathLost) : std::nullopt};
}

/// Whether the owner reports that it waits, although all in-sync members are reported healthy.
bool PolicyPass::waits_without_cause(const v1::Volume& volume) const {
    const auto is_available = [&](const v1::LogicalDisk& member) {
        const v1::Volume* leg = topology_.leg(member);
        const DiskHealth disk = health_.disks(topology_, member);
        return member.sync() != v1::LogicalDisk::IN_SYNC ||
               (leg != nullptr ? model::has_served(*leg) : disk == DiskHealth::ok);
    };
    const auto reported = health_.volume(topology_.node_of(volume), volume);
    return reported && reported->is_waiting &&
           std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               return std::ranges::all_of(leg.members(), is_available);
           });
}

/// Replaces a new owner that fails to start, perhaps because it cannot reach the members. The first
/// attempt reverts the change if possible, and needs no backoff. Later attempts count as automatic
/// switchovers and prefer a third node.
std::optional<Target> PolicyPass::try_another(const v1::Volume& volume,
                                              const OwnerChoice::View& view) const {
    const v1::OwnerChange& last = volume.owner_change();
    const bool own =
        volume.has_own_moves() && volume.own_moves().last_unix_ms() == last.decided_unix_ms();
    const bool is_first = own || last.reason().empty();
    if (now_ - view.since < plan::time_to_serve(topology_, volume, timeout_) ||
        !(own || waits_without_cause(volume)) ||
        !(is_first || model::may_move_again(volume, now_unix_ms_))) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able = successors(volume);
    const bool can_go_back = std::erase(able, last.from()) != 0;
    const auto next = can_go_back && (is_first || able.empty())
                          ? std::optional(last.from())
                          : best_standby(topology_, health_, volume, able);
    if (!next) {
        return std::nullopt;
    }
    return Target{.owner = *next,
                  .reason = fmt::format("node {} could not serve it", topology_.node_of(volume)),
                  .counts = !is_first};
}

/// How long the preferred owner must be healthy before a failback; 0: there is none. A leg may
/// leave the preferred site, because the legs of a volume should be on different nodes.
std::chrono::seconds PolicyPass::failback_delay(const v1::Volume& volume) const {
    const bool here = topology_.is_preferred(volume, topology_.node_of(volume));
    const bool there =
        topology_.is_preferred(volume, topology_.node_of(volume, volume.preferred_owner()));
    if (here == there || (here && volume.has_leg_of())) {
        return failback_;
    }
    const bool is_set = failback_ != std::chrono::seconds(0);
    return here ? std::chrono::seconds(0) : (is_set ? failback_ : timers::kSiteFailback);
}

std::optional<Target> PolicyPass::fail_back(const v1::Volume& volume,
                                            const OwnerChoice::View& view) const {
    const auto time = failback_delay(volume);
    if (time == std::chrono::seconds(0) || !view.preferred_eligible ||
        now_ - *view.preferred_eligible < time) {
        return std::nullopt;
    }
    return Target{
        .owner = volume.preferred_owner(),
        .reason = fmt::format("node {}, the preferred owner, has been healthy for {} s",
                              topology_.node_of(volume, volume.preferred_owner()), time.count())};
}

std::optional<Target> PolicyPass::target(const v1::Volume& volume,
                                         const OwnerChoice::View& view) const {
    if (auto forced = view.stuck ? by_force(volume) : std::nullopt;
        forced && now_ - *view.stuck >= forced->forced_after) {
        forced->counts = !model::lacks_served(volume);
        return forced;
    }
    if (model::lacks_served(volume)) {
        return try_another(volume, view);
    }
    if (!model::may_move_again(volume, now_unix_ms_)) {
        return std::nullopt;
    }
    if (view.missed.is_so && view.missed.in_all >= timers::kPathLost) {
        return follow_frontends(volume);
    }
    const auto to_hosts = follow_hosts(volume, view);
    return to_hosts ? to_hosts : fail_back(volume, view);
}

std::optional<v1::Volume> PolicyPass::decide(const v1::Volume& volume,
                                             const OwnerChoice::View& view) const {
    const auto next = target(volume, view);
    if (!next || model::is_invalid(topology_, volume)) {
        return std::nullopt;
    }
    if (next->forced_after && needs_no_successor(volume) && next->owner == volume.owner()) {
        return forced(volume, next->reason, now_unix_ms_);
    }
    const bool is_switchover = !model::lacks_served(volume) && !next->forced_after;
    if (is_switchover && !can_be_followed(topology_, health_, volume)) {
        return std::nullopt;
    }
    auto moved = move_planned(topology_, health_, volume, next->owner, next->reason);
    if (moved) {
        if (next->forced_after) {
            model::force_owner_change(*moved);
        }
        if (next->counts) {
            model::note_own_move(*moved, now_unix_ms_);
        }
        model::record_decision(*moved, now_unix_ms_);
    }
    return moved;
}

}  // namespace

void OwnerChoice::Missed::note(bool is_so_now, Time now) {
    if (is_so && is_so_now) {
        in_all += now - last;
    } else if (now - last >= timers::kPathRecovered) {
        in_all = {};
    }
    is_so = is_so_now;
    if (is_so) {
        last = now;
    }
}

std::vector<v1::Volume> OwnerChoice::moves(const model::Cluster& cluster, HealthReport health,
                                           Time now, std::int64_t now_unix_ms) {
    const PolicyPass policy(cluster, health, failback_, timeout_, now, now_unix_ms);
    auto before = std::exchange(views_, {});
    std::vector<v1::Volume> moved;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (!model::is_multi_node(volume)) {
            continue;
        }
        View& view = views_[volume.uuid()] = std::move(before[volume.uuid()]);
        policy.update(volume, view);
        if (auto decided = policy.decide(volume, view)) {
            moved.push_back(std::move(*decided));
        }
    }
    return moved;
}

}  // namespace dnvme::daemon
