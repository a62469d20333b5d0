// SPDX-License-Identifier: Apache-2.0
#include "owner_choice.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "hung_disk.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/preferred_site.h"
#include "model/redundancy.h"
#include "node_status.h"
#include "planned_move.h"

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
    bool is_forced = false;  ///< the owner could not let go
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
         std::chrono::seconds failback, OwnerChoice::Time now, std::int64_t now_unix_ms)
        : places_(cluster),
          statuses_(statuses),
          told_(read(statuses)),
          failback_(failback),
          now_(now),
          now_unix_ms_(now_unix_ms) {}

    void update(const v1::Volume& volume, OwnerChoice::View& view) const;
    [[nodiscard]] std::optional<v1::Volume> decide(const v1::Volume& volume,
                                                   const OwnerChoice::View& view) const;

  private:
    [[nodiscard]] Reached reached(const v1::Volume& volume) const;
    [[nodiscard]] bool is_home_fit(const v1::Volume& volume) const;
    [[nodiscard]] bool wins_in_preferred(const v1::Volume& volume) const;
    [[nodiscard]] std::vector<std::uint32_t> open_to_hosts(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> prefer_site(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> leave_hung_disk(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> by_force(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<Aim> follow_hosts(const v1::Volume& volume,
                                                  const OwnerChoice::View& view) const;
    [[nodiscard]] std::optional<Aim> go_back(const v1::Volume& volume,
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
        places_.takes_leave(home)) {
        return false;
    }
    const Reached all = reached(volume);
    return volume.hosts().empty() ||
           (all.contains(volume.owner()) && all.contains(volume.home()) &&
            std::ranges::includes(all.at(volume.home()), all.at(volume.owner())));
}

/// By what the nodes say.
bool Look::wins_in_preferred(const v1::Volume& volume) const {
    const auto owner = statuses_.online.find(places_.node_of(volume));
    const auto is_reached = [&](const v1::LogicalDisk& member) {
        const v1::VolumeStatus* told = find_volume(owner->second, volume.uuid());
        return told == nullptr || std::ranges::count(told->unreached(), member.uuid()) == 0;
    };
    const auto is_there = [&](const v1::LogicalDisk& member) {
        return !is_unsound(statuses_, places_.disk(member.disk_uuid()));
    };
    return owner != statuses_.online.end() &&
           model::is_cut_off_from_preferred(places_, volume, is_reached) &&
           model::has_all_in_preferred(places_, volume, is_there);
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

std::optional<Aim> Look::prefer_site(const v1::Volume& volume) const {
    if (!wins_in_preferred(volume)) {
        return std::nullopt;
    }
    for (const std::uint32_t number : open_to_hosts(volume)) {
        if (places_.is_preferred(volume, places_.node_of(volume, number))) {
            return Aim{
                .owner = number,
                .reason = fmt::format("node {} does not reach site {}, which is preferred",
                                      places_.node_of(volume), volume.placement().preferred_site()),
                .is_forced = true};
        }
    }
    return std::nullopt;
}

/// Not for a node that has such a disk, too: it would come back.
std::optional<Aim> Look::leave_hung_disk(const v1::Volume& volume) const {
    const auto why = why_stuck(places_, statuses_, volume);
    if (!why) {
        return std::nullopt;
    }
    if (needs_no_other(volume)) {
        return Aim{.owner = volume.owner(), .reason = *why, .is_forced = true};
    }
    std::vector<std::uint32_t> able = open_to_hosts(volume);
    std::erase_if(able, [&](std::uint32_t number) {
        const std::string node = places_.node_of(volume, number);
        return number == volume.owner() || !statuses_.online.contains(node) ||
               places_.takes_leave(node) || !model::may_hand_over(volume, number) ||
               has_hung_member(places_, statuses_, volume, node);
    });
    const auto next = places_.first_choice(volume, able);
    if (!next) {
        return std::nullopt;
    }
    return Aim{.owner = *next, .reason = *why, .is_forced = true};
}

std::optional<Aim> Look::by_force(const v1::Volume& volume) const {
    auto site = prefer_site(volume);
    return site ? site : leave_hung_disk(volume);
}

/// While the node of the owner does not tell, what was seen before goes on to count.
void Look::update(const v1::Volume& volume, OwnerChoice::View& view) const {
    if (view.epoch != volume.epoch()) {
        view = {.epoch = volume.epoch(), .since = now_};
    }
    if (!is_home_fit(volume)) {
        view.home_fit.reset();
    } else if (!view.home_fit) {
        view.home_fit = now_;
    }
    view.stuck = by_force(volume) ? std::optional(view.stuck.value_or(now_)) : std::nullopt;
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

/// To the controller that most hosts have reached, of several the first.
std::optional<Aim> Look::follow_hosts(const v1::Volume& volume,
                                      const OwnerChoice::View& view) const {
    const Reached all = reached(volume);
    if (!all.contains(volume.owner())) {
        return std::nullopt;
    }
    std::uint32_t best = volume.owner();
    for (const auto& [number, due] : view.due) {
        if (due <= now_ && all.contains(number) && all.at(number).size() > all.at(best).size()) {
            best = number;
        }
    }
    if (best == volume.owner()) {
        return std::nullopt;
    }
    return Aim{.owner = best,
               .reason = fmt::format("hosts connected: {} to node {}, {} to node {}",
                                     all.at(best).size(), places_.node_of(volume, best),
                                     all.at(volume.owner()).size(), places_.node_of(volume))};
}

/// A node that hosts reach may itself not reach the members.
std::optional<Aim> Look::go_back(const v1::Volume& volume, const OwnerChoice::View& view) const {
    const bool own = volume.has_own_moves() &&
                     volume.own_moves().last_unix_ms() == volume.handover().decided_unix_ms();
    if (!own || now_ - view.since < OwnerChoice::kServes) {
        return std::nullopt;
    }
    return Aim{.owner = volume.handover().from(),
               .reason = fmt::format("node {} could not serve it", places_.node_of(volume))};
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
    if (view.stuck && now_ - *view.stuck >= OwnerChoice::kStuck) {
        return by_force(volume);
    }
    if (model::lacks_served(volume)) {
        return go_back(volume, view);
    }
    if (!model::may_move_again(volume, now_unix_ms_)) {
        return std::nullopt;
    }
    const auto to_hosts = follow_hosts(volume, view);
    return to_hosts ? to_hosts : go_home(volume, view);
}

std::optional<v1::Volume> Look::decide(const v1::Volume& volume,
                                       const OwnerChoice::View& view) const {
    const auto next = aim(volume, view);
    if (!next) {
        return std::nullopt;
    }
    if (next->is_forced && needs_no_other(volume) && next->owner == volume.owner()) {
        return forced(volume, next->reason, now_unix_ms_);
    }
    const bool is_well = !model::lacks_served(volume) && !next->is_forced;
    if (is_well && !can_be_followed(places_, statuses_, volume)) {
        return std::nullopt;
    }
    auto moved = move_planned(places_, statuses_, volume, next->owner, next->reason);
    if (moved) {
        if (next->is_forced) {
            model::force_handover(*moved);
        }
        if (!model::lacks_served(volume)) {  // from where it goes back to, it goes back no more
            model::note_own_move(*moved, now_unix_ms_);
        }
        model::record_decision(*moved, now_unix_ms_);
    }
    return moved;
}

}  // namespace

std::vector<v1::Volume> OwnerChoice::moves(const model::Cluster& cluster,
                                           const store::Statuses& statuses, Time now,
                                           std::int64_t now_unix_ms) {
    const Look look(cluster, statuses, failback_, now, now_unix_ms);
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
