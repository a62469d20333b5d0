// SPDX-License-Identifier: Apache-2.0
#include "owner_choice.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/sense.h"
#include "model/winning_side.h"
#include "node_status.h"
#include "planned_move.h"
#include "standby_choice.h"
#include "stuck_owner.h"

namespace dnvme::daemon {

namespace {

using Hosts = std::set<std::string>;
/// By number of the controller: the owner, and standbys on nodes that stay; only those whose nodes
/// are online and can tell.
using Reached = std::map<std::uint32_t, Hosts>;

/// By uuid of the volume and name of the node.
std::map<std::string, std::map<std::string, Hosts>> read(const store::Statuses& statuses) {
    std::map<std::string, std::map<std::string, Hosts>> told;
    for (const auto& [node, status] : statuses.online) {
        for (const v1::ConnectedHosts& hosts : status.connected()) {
            for (const std::string& volume : hosts.volumes()) {
                told[volume][node] = Hosts(hosts.addresses().begin(), hosts.addresses().end());
            }
        }
    }
    return told;
}

/// Where a volume is to go, and why.
struct Aim {
    std::uint32_t owner = 0;
    std::string reason;
    /// For how long it has to be so, before the volume is taken by force from an owner that could
    /// not let go; nothing: it is a planned change.
    std::optional<std::chrono::seconds> forced_after{};
    bool counts = true;  ///< as one of the leader's own moves, after which there is a pause
};

/// Whether force alone takes the legs from whoever has them: a head has asked for a change already,
/// or somebody else; or it is one of several fronts, whose hosts go on through the others.
bool needs_no_other(const v1::Volume& volume) {
    return !model::has_let_go(volume) || model::is_active_active(volume);
}

v1::Volume forced(v1::Volume volume, const std::string& reason, std::int64_t now_unix_ms) {
    if (model::is_active_active(volume) && !volume.shut()) {
        model::shut(volume);
        model::record_decision(volume, now_unix_ms);
    }
    model::force_handover(volume);
    volume.mutable_handover()->set_reason(reason);
    return volume;
}

/// What there is to say of all volumes at one moment.
class Look {
  public:
    Look(const model::Cluster& cluster, const store::Statuses& statuses,
         std::chrono::seconds failback, std::chrono::milliseconds patience, OwnerChoice::Time now,
         std::int64_t now_unix_ms)
        : places_(cluster),
          statuses_(statuses),
          told_(read(statuses)),
          failback_(failback),
          patience_(patience),
          now_(now),
          now_unix_ms_(now_unix_ms) {}

    void update(const v1::Volume& volume, OwnerChoice::View& view) const;
    [[nodiscard]] std::optional<v1::Volume> decide(const v1::Volume& volume,
                                                   const OwnerChoice::View& view) const;

  private:
    [[nodiscard]] Reached reached(const v1::Volume& volume) const;
    [[nodiscard]] bool is_home_fit(const v1::Volume& volume) const;
    [[nodiscard]] model::MemberTest has_sound_disk() const;
    [[nodiscard]] std::optional<model::WinningSide> winner_elsewhere(
        const v1::Volume& volume) const;
    [[nodiscard]] std::vector<std::uint32_t> open_to_hosts(const v1::Volume& volume) const;
    [[nodiscard]] std::vector<std::uint32_t> successors(const v1::Volume& volume) const;
    [[nodiscard]] std::set<std::string> nodes_with_hosts(const v1::Volume& volume) const;
    [[nodiscard]] bool is_reached_elsewhere(const v1::Volume& volume) const;
    [[nodiscard]] bool waits_in_vain(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> follow_winner(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> leave(const v1::Volume& volume, const std::string& why,
                                           std::chrono::seconds after) const;
    [[nodiscard]] std::optional<Aim> by_force(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> follow_hosts(const v1::Volume& volume,
                                                  const OwnerChoice::View& view) const;
    [[nodiscard]] bool cannot_start(const v1::Volume& top) const;
    [[nodiscard]] std::set<std::string> missed_by(const v1::Volume& leg) const;
    [[nodiscard]] std::optional<Aim> follow_fronts(const v1::Volume& leg) const;
    [[nodiscard]] std::optional<Aim> try_another(const v1::Volume& volume,
                                                 const OwnerChoice::View& view) const;
    [[nodiscard]] std::chrono::seconds time_to_go_home(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> go_home(const v1::Volume& volume,
                                             const OwnerChoice::View& view) const;
    [[nodiscard]] std::optional<Aim> aim(const v1::Volume& volume,
                                         const OwnerChoice::View& view) const;

    const model::Places places_;
    const store::Statuses& statuses_;
    const std::map<std::string, std::map<std::string, Hosts>> told_;
    const std::chrono::seconds failback_;
    const std::chrono::milliseconds patience_;
    const OwnerChoice::Time now_;
    const std::int64_t now_unix_ms_;
};

Reached Look::reached(const v1::Volume& volume) const {
    Reached reached;
    const auto nodes = told_.find(volume.uuid());
    for (std::uint32_t number = 0; nodes != told_.end() && model::has_controller(volume, number);
         ++number) {
        const std::string node = places_.node_of(volume, number);
        const auto hosts = nodes->second.find(node);
        if (hosts != nodes->second.end() &&
            (number == volume.owner() || !places_.takes_leave(node))) {
            reached[number] = hosts->second;
        }
    }
    return reached;
}

/// All copies are there, and no host would lose its way.
bool Look::is_home_fit(const v1::Volume& volume) const {
    const std::string home = places_.node_of(volume, volume.home());
    if (!volume.has_home() || !model::is_in_sync(volume) || !statuses_.online.contains(home) ||
        places_.takes_leave(home) || why_unfit(places_, statuses_, volume, home)) {
        return false;
    }
    const Reached all = reached(volume);
    return volume.hosts().empty() ||
           (all.contains(volume.owner()) && all.contains(volume.home()) &&
            std::ranges::includes(all.at(volume.home()), all.at(volume.owner())));
}

model::MemberTest Look::has_sound_disk() const {
    return [this](const v1::LogicalDisk& member) {
        return !is_unsound(statuses_, places_.disk(member.disk_uuid()));
    };
}

/// If the node that has the legs says that it does not reach that side. Nobody reaches a leg that
/// is on its way to another owner.
std::optional<model::WinningSide> Look::winner_elsewhere(const v1::Volume& volume) const {
    const v1::VolumeStatus* told =
        find_volume(statuses_, places_.node_with_legs(volume), volume.uuid());
    if (told == nullptr || told->unreached().empty()) {
        return std::nullopt;
    }
    const auto is_reached = [&](const v1::LogicalDisk& member) {
        const v1::Volume* leg = places_.leg(member);
        return std::ranges::count(told->unreached(), member.uuid()) == 0 ||
               (leg != nullptr && !model::has_served(*leg));
    };
    const model::WinningSide winner(places_, volume);
    return winner.is_out_of_reach(is_reached) && winner.has_all_data(has_sound_disk())
               ? std::optional(winner)
               : std::nullopt;
}

/// The controllers to which some host is connected; all, if the volume has no hosts.
std::vector<std::uint32_t> Look::open_to_hosts(const v1::Volume& volume) const {
    const Reached all = reached(volume);
    std::vector<std::uint32_t> numbers;
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        if (volume.hosts().empty() || (all.contains(number) && !all.at(number).empty())) {
            numbers.push_back(number);
        }
    }
    return numbers;
}

/// Not if hosts reach only others: that side may be who has lost the network. A change to there
/// which is under way is forced: the owner before could let go only by doing without its members.
std::optional<Aim> Look::follow_winner(const v1::Volume& volume) const {
    const auto winner = winner_elsewhere(volume);
    if (!winner) {
        return std::nullopt;
    }
    const auto is_inside = [&](const std::string& node) { return winner->has(node); };
    if (const auto nodes = nodes_with_hosts(volume);
        !nodes.empty() && std::ranges::none_of(nodes, is_inside)) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able =
        model::has_let_go(volume) ? successors(volume) : std::vector{volume.owner()};
    std::erase_if(able, [&](auto number) { return !is_inside(places_.node_of(volume, number)); });
    const auto next = best_standby(places_, statuses_, volume, able);
    if (!next) {
        return std::nullopt;
    }
    return Aim{.owner = *next,
               .reason = fmt::format("node {} does not reach {}", places_.node_with_legs(volume),
                                     winner->words()),
               .forced_after = OwnerChoice::kStuck};
}

/// Not on a node that could not serve: the volume would come back.
std::vector<std::uint32_t> Look::successors(const v1::Volume& volume) const {
    std::vector<std::uint32_t> able = open_to_hosts(volume);
    std::erase_if(able, [&](std::uint32_t number) {
        const std::string node = places_.node_of(volume, number);
        return number == volume.owner() || !statuses_.online.contains(node) ||
               places_.takes_leave(node) || !model::may_hand_over(volume, number) ||
               why_unfit(places_, statuses_, volume, node).has_value();
    });
    return able;
}

/// To which a host of it is connected, or of what stands on it.
std::set<std::string> Look::nodes_with_hosts(const v1::Volume& volume) const {
    std::vector<const v1::Volume*> used = places_.above(volume);
    used.push_back(&volume);
    std::set<std::string> nodes;
    for (const v1::Volume* one : used) {
        for (const std::string& node : places_.controller_nodes(*one)) {
            if (count_hosts(statuses_, node, *one) > 0) {
                nodes.insert(node);
            }
        }
    }
    return nodes;
}

/// Then the network is not gone for all.
bool Look::is_reached_elsewhere(const v1::Volume& volume) const {
    return std::ranges::any_of(nodes_with_hosts(volume), [&](const std::string& node) {
        return !places_.has_legs_on(volume, node);
    });
}

std::optional<Aim> Look::leave(const v1::Volume& volume, const std::string& why,
                               std::chrono::seconds after) const {
    const auto next = needs_no_other(volume)
                          ? std::optional(volume.owner())
                          : best_standby(places_, statuses_, volume, successors(volume));
    if (!next) {
        return std::nullopt;
    }
    return Aim{.owner = *next, .reason = why, .forced_after = after};
}

std::optional<Aim> Look::by_force(const v1::Volume& volume) const {
    if (auto won = follow_winner(volume)) {
        return won;
    }
    if (const auto why = why_stuck(places_, statuses_, volume)) {
        return leave(volume, *why, OwnerChoice::kStuck);
    }
    const auto why = why_cut_off(places_, statuses_, volume);
    return why && is_reached_elsewhere(volume) ? leave(volume, *why, OwnerChoice::kCutOff)
                                               : std::nullopt;
}

/// While the node of the owner does not tell, what was seen before goes on to count.
void Look::update(const v1::Volume& volume, OwnerChoice::View& view) const {
    if (view.epoch != volume.epoch()) {
        view = {.epoch = volume.epoch(), .since = now_};
    }
    if (!model::is_handed_over(volume)) {
        view.since = now_;
    }
    const auto note = [this](std::optional<OwnerChoice::Time>& since, bool is_so) {
        since = is_so ? std::optional(since.value_or(now_)) : std::nullopt;
    };
    note(view.home_fit, is_home_fit(volume));
    note(view.stuck, by_force(volume).has_value());
    view.missed.note(model::has_served(volume) && !missed_by(volume).empty(), now_);
    const Reached all = reached(volume);
    const auto owner = all.find(volume.owner());
    if (owner == all.end()) {
        return;
    }
    const bool lost = !std::ranges::includes(owner->second, view.at_owner);
    const auto due = now_ + (lost ? OwnerChoice::kLost : OwnerChoice::kNeverThere);
    const auto before = std::exchange(view.due, {});
    for (const auto& [number, hosts] : all) {
        if (hosts.size() > owner->second.size()) {
            const auto earlier = before.find(number);
            view.due[number] = earlier == before.end() ? due : std::min(earlier->second, due);
        }
    }
    view.at_owner = owner->second;
}

/// To a controller that more hosts have reached for long enough.
std::optional<Aim> Look::follow_hosts(const v1::Volume& volume,
                                      const OwnerChoice::View& view) const {
    const Reached all = reached(volume);
    if (view.due.empty() || !all.contains(volume.owner())) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able = successors(volume);
    std::erase_if(able, [&](auto number) {
        return !view.due.contains(number) || view.due.at(number) > now_;
    });
    const auto best = best_standby(places_, statuses_, volume, able);
    if (!best) {
        return std::nullopt;
    }
    return Aim{.owner = *best,
               .reason = fmt::format("hosts connected: {} to node {}, {} to node {}",
                                     all.at(*best).size(), places_.node_of(volume, *best),
                                     all.at(volume.owner()).size(), places_.node_of(volume))};
}

/// It was forced to its node, or reopened there, and does not come to serve. Its status cannot tell
/// which leg it misses: no gate is built yet.
bool Look::cannot_start(const v1::Volume& top) const {
    const bool stays = top.handover().forced() || model::is_active_active(top);
    return stays && model::lacks_served(top) && waits_in_vain(top);
}

/// The nodes that serve hosts with a leg, if none of them reaches it. One that cannot start or has
/// lost the winning side serves nobody, and sends no write by which the owner of the leg could
/// notice.
std::set<std::string> Look::missed_by(const v1::Volume& leg) const {
    std::set<std::string> nodes;
    for (const v1::Volume* top : places_.above(leg)) {
        if (top->shut()) {
            continue;
        }
        const bool is_stuck = cannot_start(*top);
        if (misses_leg(places_, statuses_, *top, leg) ||
            (is_stuck && model::WinningSide(places_, leg).beats_owner(places_.node_of(*top)))) {
            nodes.insert(places_.node_of(*top));
        } else if (!is_stuck && !winner_elsewhere(*top)) {
            return {};
        }
    }
    return nodes;
}

/// Best to a third node, which may reach both sides. Those that miss the leg would have to do
/// without the members of its owner, and may be who is cut off. It does not leave the winning
/// side: the volume goes there. And it comes there by force, as by follow_winner().
std::optional<Aim> Look::follow_fronts(const v1::Volume& leg) const {
    const std::set<std::string> missing = missed_by(leg);
    const std::string owner = places_.node_of(leg);
    const model::WinningSide winner(places_, leg);
    std::vector<std::uint32_t> third;
    std::vector<std::uint32_t> own;
    for (const std::uint32_t number : successors(leg)) {
        const std::string node = places_.node_of(leg, number);
        if (!winner.has(owner) || winner.has(node)) {
            (missing.contains(node) ? own : third).push_back(number);
        }
    }
    const bool goes_to_them = third.empty() && has_all_without(places_, statuses_, leg, owner) &&
                              !why_cut_off(places_, statuses_, leg);
    const auto next = best_standby(places_, statuses_, leg, goes_to_them ? own : third);
    if (!next) {
        return std::nullopt;
    }
    const bool is_won = winner.is_entered_at(places_.node_of(leg, *next), has_sound_disk());
    return Aim{.owner = *next,
               .reason = fmt::format("node {} does not reach node {}", *missing.begin(), owner),
               .forced_after = is_won ? std::optional(OwnerChoice::kLost) : std::nullopt};
}

/// Its owner says that it waits, though all that it needs is well by what the others say.
bool Look::waits_in_vain(const v1::Volume& volume) const {
    const auto is_at_hand = [&](const v1::LogicalDisk& member) {
        const v1::Volume* leg = places_.leg(member);
        const v1::FoundDisk* disk = find_disk(statuses_, places_.disk(member.disk_uuid()));
        return member.sync() != v1::LogicalDisk::IN_SYNC ||
               (leg != nullptr ? model::has_served(*leg) : disk != nullptr && is_sound(*disk));
    };
    const v1::VolumeStatus* told = find_volume(statuses_, places_.node_of(volume), volume.uuid());
    return told != nullptr && !told->waits().empty() &&
           std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               return std::ranges::all_of(leg.members(), is_at_hand);
           });
}

/// A new owner may not reach the members. The first attempt to mend a change, by taking it back if
/// that can be, needs no pause; any further one is a move of the leader's own, to a third node if
/// there is one.
std::optional<Aim> Look::try_another(const v1::Volume& volume,
                                     const OwnerChoice::View& view) const {
    const v1::Handover& last = volume.handover();
    const bool own =
        volume.has_own_moves() && volume.own_moves().last_unix_ms() == last.decided_unix_ms();
    const bool is_first = own || last.reason().empty();
    if (now_ - view.since < plan::time_to_serve(places_, volume, patience_) ||
        !(own || waits_in_vain(volume)) ||
        !(is_first || model::may_move_again(volume, now_unix_ms_))) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able = successors(volume);
    const bool can_go_back = std::erase(able, last.from()) != 0;
    const auto next = can_go_back && (is_first || able.empty())
                          ? std::optional(last.from())
                          : best_standby(places_, statuses_, volume, able);
    if (!next) {
        return std::nullopt;
    }
    return Aim{.owner = *next,
               .reason = fmt::format("node {} could not serve it", places_.node_of(volume)),
               .counts = !is_first};
}

/// How long its home has to be well before; 0: it stays. The legs of a volume are meant to be
/// apart.
std::chrono::seconds Look::time_to_go_home(const v1::Volume& volume) const {
    const bool here = places_.is_preferred(volume, places_.node_of(volume));
    const bool there = places_.is_preferred(volume, places_.node_of(volume, volume.home()));
    if (here == there || (here && !volume.leg_of().empty())) {
        return failback_;
    }
    const bool is_set = failback_ != std::chrono::seconds(0);
    return here ? std::chrono::seconds(0) : (is_set ? failback_ : OwnerChoice::kPreferred);
}

std::optional<Aim> Look::go_home(const v1::Volume& volume, const OwnerChoice::View& view) const {
    const auto time = time_to_go_home(volume);
    if (time == std::chrono::seconds(0) || !view.home_fit || now_ - *view.home_fit < time) {
        return std::nullopt;
    }
    return Aim{.owner = volume.home(),
               .reason = fmt::format("node {}, where it belongs, has been well for {} s",
                                     places_.node_of(volume, volume.home()), time.count())};
}

std::optional<Aim> Look::aim(const v1::Volume& volume, const OwnerChoice::View& view) const {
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
    if (view.missed.is_so && view.missed.in_all >= OwnerChoice::kLost) {
        return follow_fronts(volume);
    }
    const auto to_hosts = follow_hosts(volume, view);
    return to_hosts ? to_hosts : go_home(volume, view);
}

std::optional<v1::Volume> Look::decide(const v1::Volume& volume,
                                       const OwnerChoice::View& view) const {
    const auto next = aim(volume, view);
    if (!next || model::is_senseless(places_, volume)) {
        return std::nullopt;
    }
    if (next->forced_after && needs_no_other(volume) && next->owner == volume.owner()) {
        return forced(volume, next->reason, now_unix_ms_);
    }
    const bool is_well = !model::lacks_served(volume) && !next->forced_after;
    if (is_well && !can_be_followed(places_, statuses_, volume)) {
        return std::nullopt;
    }
    auto moved = move_planned(places_, statuses_, volume, next->owner, next->reason);
    if (moved) {
        if (next->forced_after) {
            model::force_handover(*moved);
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
    } else if (now - last >= kMended) {
        in_all = {};
    }
    is_so = is_so_now;
    if (is_so) {
        last = now;
    }
}

std::vector<v1::Volume> OwnerChoice::moves(const model::Cluster& cluster,
                                           const store::Statuses& statuses, Time now,
                                           std::int64_t now_unix_ms) {
    const Look look(cluster, statuses, failback_, patience_, now, now_unix_ms);
    auto before = std::exchange(views_, {});
    std::vector<v1::Volume> moved;
    for (const auto& [name, volume] : cluster.volumes) {
        if (!model::are_apart(volume)) {
            continue;
        }
        View& view = views_[volume.uuid()] = std::move(before[volume.uuid()]);
        look.update(volume, view);
        if (auto decided = look.decide(volume, view)) {
            moved.push_back(std::move(*decided));
        }
    }
    return moved;
}

}  // namespace dnvme::daemon
