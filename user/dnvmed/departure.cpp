// SPDX-License-Identifier: Apache-2.0
#include "departure.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/fronts.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "node_status.h"
#include "planned_move.h"
#include "standby_choice.h"
#include "stuck_owner.h"

namespace dnvme::daemon {

namespace {

/// As far as its node tells.
bool may_serve(const store::Statuses& statuses, const std::string& node, const v1::Volume& front) {
    const v1::VolumeStatus* told = find_volume(statuses, node, front.uuid());
    return told == nullptr
               ? statuses.online.contains(node)
               : told->health() != v1::HEALTH_DOWN && told->health() != v1::HEALTH_UNKNOWN;
}

/// The other controllers of a volume that several serve, as far as they do, on nodes that stay.
std::vector<const v1::Volume*> other_fronts(const model::Cluster& cluster,
                                            const store::Statuses& statuses,
                                            const v1::Volume& volume) {
    const model::Places places(cluster);
    auto fronts = model::fronts_of(cluster, volume);
    std::erase_if(fronts, [&](const v1::Volume* front) {
        const std::string node = places.node_of(*front);
        return front->uuid() == volume.uuid() || front->shut() ||
               !may_serve(statuses, node, *front) || places.takes_leave(node);
    });
    return fronts;
}

/// @p here and @p there: as of count_hosts(), where they are now and on @p node.
Status check_as_many(std::optional<int> here, std::optional<int> there, const std::string& node) {
    if (!here || !there || *there >= *here) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("it waits for its hosts to connect to node {}, as {} of {} have: run "
                            "'dnvmectl host connect --all' on them",
                            node, *there, *here));
}

/// What there is to say about the volumes of one node.
class Departure {
  public:
    Departure(const model::Cluster& cluster, const store::Statuses& statuses, std::string node)
        : cluster_(cluster), statuses_(statuses), places_(cluster), node_(std::move(node)) {}

    [[nodiscard]] bool owns(const v1::Volume& volume) const {
        return places_.node_of(volume) == node_;
    }
    [[nodiscard]] std::optional<Prospect> look(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<std::uint32_t> successor(const v1::Volume& volume) const;
    [[nodiscard]] std::string why_cut_off(const v1::Volume& volume) const;

  private:
    [[nodiscard]] bool is_online(const std::string& node) const {
        return statuses_.online.contains(node);
    }
    [[nodiscard]] bool may_own(const std::string& node) const {
        return node != node_ && is_online(node) && !places_.takes_leave(node);
    }
    [[nodiscard]] std::string where_to(const v1::Volume& volume) const;
    [[nodiscard]] int count_members(const v1::Volume& volume) const;
    /// But for the nodes in @p without.
    [[nodiscard]] bool has_all_elsewhere(const v1::Volume& volume,
                                         const std::set<std::string>& without = {}) const;
    [[nodiscard]] bool is_whole(const v1::Volume& volume) const {
        return are_whole(places_, statuses_, volume);
    }

    const model::Cluster& cluster_;
    const store::Statuses& statuses_;
    const model::Places places_;
    const std::string node_;
    const std::set<std::string> in_maintenance_ =
        model::nodes_on_leave(cluster_, v1::Leave::MAINTENANCE);
};

/// Legs that are volumes leave by themselves.
int Departure::count_members(const v1::Volume& volume) const {
    int count = 0;
    if (model::is_spread(volume)) {
        return count;
    }
    for (const auto& leg : volume.legs()) {
        count += static_cast<int>(std::ranges::count_if(
            leg.members(), [&](const auto& member) { return places_.node_of(member) == node_; }));
    }
    return count;
}

bool Departure::has_all_elsewhere(const v1::Volume& volume,
                                  const std::set<std::string>& without) const {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const auto& member : leg.members()) {
            if (const v1::Volume* below = places_.leg(member)) {
                there.push_back(has_all_elsewhere(*below, without));
                continue;
            }
            const std::string node = places_.node_of(member);
            there.push_back(member.sync() == v1::LogicalDisk::IN_SYNC && node != node_ &&
                            is_online(node) && !without.contains(node) &&
                            !is_unsound(statuses_, places_.disk(member.disk_uuid())));
        }
        return model::survives(volume.redundancy(), there);
    });
}

std::optional<std::uint32_t> Departure::successor(const v1::Volume& volume) const {
    if (volume.deleting() || !is_online(node_) || !is_whole(volume) || !has_all_elsewhere(volume) ||
        !can_be_followed(places_, statuses_, volume)) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able;
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        const std::string node = places_.node_of(volume, number);
        if (may_own(node) && model::may_hand_over(volume, number) &&
            !why_unfit(places_, statuses_, volume, node)) {
            able.push_back(number);
        }
    }
    return best_standby(places_, statuses_, volume, able);
}

/// Empty: it is not.
std::string Departure::why_cut_off(const v1::Volume& volume) const {
    if (!has_all_elsewhere(volume)) {
        return "no other node that is online has all its data";
    }
    if (!owns(volume) || successor(volume) || is_served_without(cluster_, statuses_, volume)) {
        const bool has_copy = places_.has_member_on(volume, node_, v1::LogicalDisk::IN_SYNC);
        return !has_copy || has_all_elsewhere(volume, in_maintenance_)
                   ? ""
                   : "the other nodes that have its data are in maintenance, and may stop, too";
    }
    if (!is_online(node_)) {
        return "the node is offline and cannot hand it over";
    }
    if (!can_be_followed(places_, statuses_, volume)) {
        return "a node that uses it is offline, and could not follow it to another";
    }
    if (volume.standbys().empty() && !model::is_spread(volume)) {
        return fmt::format("it has no standby: {} gives it one",
                           model::how_to_get_a_standby(volume));
    }
    return is_whole(volume) ? "it has no standby on another node that is well and stays"
                            : "it cannot change its owner until all its members are there";
}

std::string Departure::where_to(const v1::Volume& volume) const {
    return model::is_active_active(volume)
               ? " is served by its other controllers only"
               : fmt::format(" goes to node {}", places_.node_of(volume, *successor(volume)));
}

std::optional<Prospect> Departure::look(const v1::Volume& volume) const {
    const int members = count_members(volume);
    if (volume.deleting() || (!owns(volume) && members == 0)) {
        return std::nullopt;
    }
    Prospect prospect{.volume = volume.name(), .words = "volume " + volume.name()};
    if (const std::string why = why_cut_off(volume); !why.empty()) {
        prospect.is_cut_off = true;
        prospect.words += fmt::format(" cannot be reached while node {} is away: {}", node_, why);
        return prospect;
    }
    if (owns(volume)) {
        prospect.successor = successor(volume);
        prospect.words += where_to(volume);
    }
    if (members != 0) {
        prospect.words +=
            fmt::format("{} has {} member{} less while node {} is away",
                        owns(volume) ? ", and" : "", members, members == 1 ? "" : "s", node_);
    }
    return prospect;
}

}  // namespace

std::vector<Prospect> prospects(const model::Cluster& cluster, const store::Statuses& statuses,
                                const std::string& node) {
    const Departure departure(cluster, statuses, node);
    std::vector<Prospect> found;
    for (const auto& [name, volume] : cluster.volumes) {
        if (auto prospect = departure.look(volume)) {
            found.push_back(std::move(*prospect));
        }
    }
    return found;
}

bool is_served_without(const model::Cluster& cluster, const store::Statuses& statuses,
                       const v1::Volume& volume) {
    return model::is_active_active(volume) && !other_fronts(cluster, statuses, volume).empty();
}

Status check_hosts_have_another(const model::Cluster& cluster, const store::Statuses& statuses,
                                const v1::Volume& front) {
    const model::Places places(cluster);
    const auto here = count_hosts(statuses, places.node_of(front), front);
    Status reached;
    for (const v1::Volume* other : other_fronts(cluster, statuses, front)) {
        const std::string node = places.node_of(*other);
        reached = check_as_many(here, count_hosts(statuses, node, *other), node);
        if (reached) {
            break;
        }
    }
    return reached;
}

Status check_hosts_follow(const model::Places& places, const store::Statuses& statuses,
                          const v1::Volume& volume, std::uint32_t next) {
    const std::string node = places.node_of(volume, next);
    return check_as_many(count_hosts(statuses, places.node_of(volume), volume),
                         count_hosts(statuses, node, volume), node);
}

Result<v1::Volume> hand_over(const model::Cluster& cluster, const store::Statuses& statuses,
                             const std::string& node, const v1::Volume& volume) {
    const Departure departure(cluster, statuses, node);
    const auto next = departure.successor(volume);
    if (!next) {
        return fail(Code::precondition, departure.why_cut_off(volume));
    }
    auto moved = move_planned(model::Places(cluster), statuses, volume, *next,
                              fmt::format("node {} takes its leave", node));
    if (!moved) {
        return fail(Code::conflict, "its last change of owner is not done yet");
    }
    return std::move(*moved);
}

}  // namespace dnvme::daemon
