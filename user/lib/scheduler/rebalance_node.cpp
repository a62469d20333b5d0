// SPDX-License-Identifier: Apache-2.0
#include "scheduler/rebalance_node.h"

#include <algorithm>
#include <map>

#include "model/disk_damage.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "model/slices.h"
#include "model/validity.h"
#include "placement/rebalance.h"
#include "scheduler/cluster_inventory.h"

namespace dnvme::plan {
namespace {

/// Whether a member of the leg may move. The other members must have all its data.
bool may_give(const v1::Volume& volume, const v1::Leg& leg) {
    const bool is_calm = !volume.deleting() && !volume.has_growth() && leg.formatted() &&
                         model::is_taken_over(volume) && !has_scrub_findings(volume);
    return is_calm && !volume.placement().pinned() && model::has_raid(volume.redundancy()) &&
           std::ranges::all_of(leg.members(), [](const v1::LogicalDisk& member) {
               return member.sync() == v1::LogicalDisk::IN_SYNC &&
                      member.further_slices().empty() && !member.has_successor();
           });
}

/// Returns @p cluster with the members that are moving at their destinations. Those that leave
/// @p node stay, because their space is not free yet.
model::Cluster with_moves_ended(model::Cluster cluster, const std::string& node) {
    const model::Topology topology(cluster);
    for (auto& [name, volume] : cluster.volumes) {
        for (v1::Leg& leg : *volume.mutable_legs()) {
            for (v1::LogicalDisk& member : *leg.mutable_members()) {
                if (member.has_successor() && topology.node_of(member) != node)
                    model::end_move_unfinished(member);
            }
        }
    }
    return cluster;
}

/// All legs on disks, under names that map the planned moves back to them.
class Legs {
  public:
    Legs(const model::Cluster& cluster, const std::set<std::string>& absent)
        : largest_sector_(model::largest_sector(cluster)) {
        for (const auto& [name, disk] : cluster.disks) {
            if (!absent.contains(name))
                disks_[disk.uuid()] = name;
        }
    }

    Status add(const v1::Volume& volume) {
        const auto selector =
            selector_of(volume.placement(), model::sector_of(volume), largest_sector_);
        if (!selector)
            return pass(selector.error(), "volume " + volume.name());
        for (int i = 0; i < volume.legs_size(); i++) {
            const v1::Leg& leg = volume.legs(i);
            if (!is_there(leg))
                continue;
            topology_[leg.uuid()] =
                MemberMove{.volume = volume.name(), .number = {.leg = i}, .from = "", .to = ""};
            placed.push_back({.name = leg.uuid(),
                              .redundancy = placement_kind(volume.redundancy()),
                              .members = slices_of(volume, leg),
                              .members_on = *selector,
                              .pinned = !may_give(volume, leg)});
        }
        return {};
    }

    [[nodiscard]] MemberMove find(const placement::Move& move) const {
        MemberMove found = topology_.at(move.leg);
        found.number.member = static_cast<int>(move.member);
        found.from = move.from;
        found.to = move.to;
        found.offset_bytes = move.extent.begin;
        return found;
    }

    std::vector<placement::PlacedLeg> placed;

  private:
    [[nodiscard]] bool is_there(const v1::Leg& leg) const {
        return std::ranges::all_of(leg.members(), [this](const v1::LogicalDisk& member) {
            return disks_.contains(member.disk_uuid());
        });
    }
    [[nodiscard]] std::vector<placement::Slice> slices_of(const v1::Volume& volume,
                                                          const v1::Leg& leg) const {
        std::vector<placement::Slice> slices;
        for (const v1::LogicalDisk& member : leg.members()) {
            const model::DiskSlice piece = model::slices_of(member).front();
            slices.push_back({.disk = disks_.at(member.disk_uuid()),
                              .extent = {piece.offset, piece.offset + piece.size},
                              .anti_affinity = volume.placement().anti_affinity()});
        }
        return slices;
    }

    const std::uint32_t largest_sector_;
    std::map<std::string, std::string> disks_;    ///< uuid -> name, of those that are there
    std::map<std::string, MemberMove> topology_;  ///< by uuid of the leg
};

}  // namespace

Result<std::vector<MemberMove>> rebalance_node(const model::Cluster& recorded,
                                               const std::string& node,
                                               std::set<std::string> absent,
                                               std::uint32_t max_moves) {
    absent.merge(model::failing_disks(recorded));
    const model::Cluster cluster = with_moves_ended(recorded, node);
    const auto inventory = build_inventory(cluster, absent);
    if (!inventory)
        return pass(inventory.error());
    const model::Topology topology(cluster);
    Legs legs(cluster, absent);
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (model::is_multi_active(volume))
            continue;  // its legs are volumes, too
        if (model::is_invalid(topology, volume))
            continue;
        if (Status added = legs.add(volume); !added)
            return pass(added.error());
    }
    const auto moves = placement::rebalance(*inventory, legs.placed, node, max_moves);
    if (!moves)
        return pass(moves.error());
    std::vector<MemberMove> found;
    for (const placement::Move& move : *moves)
        found.push_back(legs.find(move));
    return found;
}

}  // namespace dnvme::plan
