// SPDX-License-Identifier: Apache-2.0
#include "ha/evacuation.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "ha/standby_choice.h"
#include "ha/stuck_owner.h"
#include "ha/switchover.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/replicas.h"
#include "model/topology.h"

namespace dnvme::daemon {

namespace {

/// Whether the frontend may be serving, according to its node.
bool may_serve(HealthReport health, const std::string& node, const v1::Volume& frontend) {
    const auto reported = health.volume(node, frontend);
    return !reported
               ? health.is_online(node)
               : reported->health != v1::HEALTH_DOWN && reported->health != v1::HEALTH_UNKNOWN;
}

/// The other serving frontends of an active-active volume, on nodes that are not being evacuated.
std::vector<const v1::Volume*> other_frontends(const model::Cluster& cluster, HealthReport health,
                                               const v1::Volume& volume) {
    const model::Topology topology(cluster);
    auto frontends = model::frontends_of(cluster, volume);
    std::erase_if(frontends, [&](const v1::Volume* frontend) {
        const std::string node = topology.node_of(*frontend);
        return frontend->uuid() == volume.uuid() || frontend->fenced() ||
               !may_serve(health, node, *frontend) || topology.is_evacuating(node);
    });
    return frontends;
}

/// @p here and @p there are the host counts at the current controller and at @p node.
Status check_as_many(std::optional<int> here, std::optional<int> there, const std::string& node) {
    if (!here || !there || *there >= *here) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("it waits for its hosts to connect to node {} ({} of {} connected): "
                            "run 'dnvmectl host connect --all' on them",
                            node, *there, *here));
}

/// Evaluates the volumes of one node.
class NodeEvacuation {
  public:
    NodeEvacuation(const model::Cluster& cluster, HealthReport health, std::string node)
        : cluster_(cluster), health_(health), topology_(cluster), node_(std::move(node)) {}

    [[nodiscard]] bool owns(const v1::Volume& volume) const {
        return topology_.node_of(volume) == node_;
    }
    [[nodiscard]] std::optional<Prospect> prospect_of(const v1::Volume& volume) const;
    [[nodiscard]] std::optional<std::uint32_t> successor(const v1::Volume& volume) const;
    [[nodiscard]] std::string why_cut_off(const v1::Volume& volume) const;

  private:
    [[nodiscard]] bool is_online(const std::string& node) const { return health_.is_online(node); }
    [[nodiscard]] std::string where_to(const v1::Volume& volume) const;
    [[nodiscard]] int count_members(const v1::Volume& volume) const;
    /// Whether other nodes have all data of the volume, not counting the nodes in @p without.
    [[nodiscard]] bool has_all_on_other_nodes(const v1::Volume& volume,
                                              const std::set<std::string>& without = {}) const;
    [[nodiscard]] bool is_whole(const v1::Volume& volume) const {
        return are_whole(topology_, health_, volume);
    }

    const model::Cluster& cluster_;
    const HealthReport health_;
    const model::Topology topology_;
    const std::string node_;
    const std::set<std::string> in_maintenance_ =
        model::evacuating_nodes(cluster_, v1::Evacuation::MAINTENANCE);
};

/// The legs of a multi-active volume are evacuated as volumes of their own.
int NodeEvacuation::count_members(const v1::Volume& volume) const {
    int count = 0;
    if (model::is_multi_active(volume)) {
        return count;
    }
    for (const auto& leg : volume.legs()) {
        count += static_cast<int>(std::ranges::count_if(
            model::LogicalDisks(leg),
            [&](const auto& member) { return topology_.node_of(member) == node_; }));
    }
    return count;
}

bool NodeEvacuation::has_all_on_other_nodes(const v1::Volume& volume,
                                            const std::set<std::string>& without) const {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const auto& member : leg.members()) {
            if (const v1::Volume* below = topology_.leg(member)) {
                there.push_back(has_all_on_other_nodes(*below, without));
                continue;
            }
            const std::string node = topology_.node_of(member);
            there.push_back(member.sync() == v1::LogicalDisk::IN_SYNC && node != node_ &&
                            is_online(node) && !without.contains(node) &&
                            !health_.is_faulty(topology_, member));
        }
        return model::survives(volume.redundancy(), there);
    });
}

std::optional<std::uint32_t> NodeEvacuation::successor(const v1::Volume& volume) const {
    if (volume.deleting() || !is_online(node_) || !is_whole(volume) ||
        !has_all_on_other_nodes(volume) || !can_be_followed(topology_, health_, volume)) {
        return std::nullopt;
    }
    std::vector<std::uint32_t> able = fit_standbys(topology_, health_, volume);
    std::erase_if(able, [&](auto number) { return topology_.node_of(volume, number) == node_; });
    return best_standby(topology_, health_, volume, able);
}

/// Why the evacuation would make the volume unavailable. Empty if it stays available.
std::string NodeEvacuation::why_cut_off(const v1::Volume& volume) const {
    if (!has_all_on_other_nodes(volume)) {
        return "no other online node has all its data";
    }
    if (!owns(volume) || successor(volume) || is_served_without(cluster_, health_, volume)) {
        const bool has_copy = topology_.has_member_on(volume, node_, v1::LogicalDisk::IN_SYNC);
        return !has_copy || has_all_on_other_nodes(volume, in_maintenance_)
                   ? ""
                   : "the other nodes that have its data are in maintenance, and may also stop";
    }
    if (!is_online(node_)) {
        return "the node is offline, so a switchover is not possible";
    }
    if (!can_be_followed(topology_, health_, volume)) {
        return "a node that uses it is offline, and could not follow an owner change";
    }
    if (volume.standbys().empty() && !model::is_multi_active(volume)) {
        return fmt::format("it has no standby: add one with {}",
                           model::how_to_get_a_standby(volume));
    }
    return is_whole(volume)
               ? "it has no standby on another node that is healthy and stays in service"
               : "its owner cannot change until all its members are available";
}

std::string NodeEvacuation::where_to(const v1::Volume& volume) const {
    return model::is_active_active(volume)
               ? " is served by its other controllers only"
               : fmt::format(" moves to node {}", topology_.node_of(volume, *successor(volume)));
}

std::optional<Prospect> NodeEvacuation::prospect_of(const v1::Volume& volume) const {
    const int members = count_members(volume);
    if (volume.deleting() || volume.has_copy_of() || (!owns(volume) && members == 0)) {
        return std::nullopt;
    }
    Prospect prospect{.volume = volume.name(), .words = "volume " + volume.name()};
    if (volume.has_replica() &&
        std::ranges::any_of(model::replicas_of(cluster_, model::listed_name(volume)),
                            [&](const v1::Volume* other) {
                                const std::string node = topology_.node_of(*other);
                                return other->replica().state() == v1::Replica::IN_SYNC &&
                                       node != node_ && !topology_.is_evacuating(node);
                            })) {
        prospect.words =
            fmt::format("replica {} is rebuilt in full if its host uses it while node {} is down",
                        volume.name(), node_);
        return prospect;
    }
    if (const std::string why = why_cut_off(volume); !why.empty()) {
        prospect.is_cut_off = true;
        prospect.words += fmt::format(" is unavailable while node {} is down: {}", node_, why);
        return prospect;
    }
    if (owns(volume)) {
        prospect.successor = successor(volume);
        prospect.words += where_to(volume);
    }
    if (members != 0) {
        prospect.words +=
            fmt::format("{} lacks {} member{} while node {} is down", owns(volume) ? ", and" : "",
                        members, members == 1 ? "" : "s", node_);
    }
    return prospect;
}

}  // namespace

std::vector<Prospect> prospects(const model::Cluster& cluster, HealthReport health,
                                const std::string& node) {
    const NodeEvacuation node_evacuation(cluster, health, node);
    std::vector<Prospect> found;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (auto prospect = node_evacuation.prospect_of(volume)) {
            found.push_back(std::move(*prospect));
        }
    }
    return found;
}

bool is_served_without(const model::Cluster& cluster, HealthReport health,
                       const v1::Volume& volume) {
    return model::is_active_active(volume) && !other_frontends(cluster, health, volume).empty();
}

Status check_hosts_have_another(const model::Cluster& cluster, HealthReport health,
                                const v1::Volume& frontend) {
    const model::Topology topology(cluster);
    const auto here = health.count_hosts(topology.node_of(frontend), frontend);
    Status reached;
    for (const v1::Volume* other : other_frontends(cluster, health, frontend)) {
        const std::string node = topology.node_of(*other);
        reached = check_as_many(here, health.count_hosts(node, *other), node);
        if (reached) {
            break;
        }
    }
    return reached;
}

Status check_hosts_follow(const model::Topology& topology, HealthReport health,
                          const v1::Volume& volume, std::uint32_t next) {
    const std::string node = topology.node_of(volume, next);
    return check_as_many(health.count_hosts(topology.node_of(volume), volume),
                         health.count_hosts(node, volume), node);
}

Result<v1::Volume> begin_owner_change(const model::Cluster& cluster, HealthReport health,
                                      const std::string& node, const v1::Volume& volume) {
    const NodeEvacuation node_evacuation(cluster, health, node);
    const auto next = node_evacuation.successor(volume);
    if (!next) {
        return fail(Code::precondition, node_evacuation.why_cut_off(volume));
    }
    auto moved = move_planned(model::Topology(cluster), health, volume, *next,
                              fmt::format("node {} is being evacuated", node));
    if (!moved) {
        return fail(Code::conflict, "its last owner change is not complete yet");
    }
    return std::move(*moved);
}

}  // namespace dnvme::daemon
