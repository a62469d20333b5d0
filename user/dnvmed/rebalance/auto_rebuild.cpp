// SPDX-License-Identifier: Apache-2.0
#include "rebalance/auto_rebuild.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "health/node_status.h"
#include "model/disk_damage.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "model/topology.h"
#include "model/validity.h"
#include "rebalance/rebuilds.h"
#include "rebalance/relocation.h"
#include "scheduler/new_member.h"

namespace dnvme::daemon {

namespace {

constexpr std::chrono::minutes kPlacementRetry{1};
constexpr std::chrono::seconds kAllocationRetry{5};

/// A node that has lost only its daemon still serves its members, and their volumes stay healthy.
/// After a scrub has found problems, the lost member may be the only good copy.
bool needs_rebuild(const model::Topology& topology, const store::Statuses& statuses,
                   const v1::Volume& volume) {
    if (volume.deleting() || volume.placement().pinned() || model::is_invalid(topology, volume) ||
        plan::has_scrub_findings(volume)) {
        return false;
    }
    const v1::VolumeStatus* reported =
        find_volume(statuses, topology.node_of(volume), volume.uuid());
    return reported != nullptr && reported->health() == v1::HEALTH_DEGRADED &&
           model::has_raid(volume.redundancy()) && model::has_served(volume);
}

/// The first member that satisfies @p is_due and can be rebuilt from the usable disks.
template <class Predicate>
std::optional<plan::MemberNumber> find_lost_member(const model::Topology& topology,
                                                   const v1::Volume& volume,
                                                   const std::set<std::string>& unusable,
                                                   const Predicate& is_due) {
    const auto is_usable = [&](const std::string& uuid) {
        return topology.disk(uuid) != nullptr && !unusable.contains(topology.disk(uuid)->name());
    };
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        const auto& members = volume.legs(leg).members();
        const auto lost = std::ranges::find_if(members, is_due);
        if (lost != members.end() &&
            plan::can_do_without(volume, volume.legs(leg), lost->disk_uuid(), is_usable)) {
            return plan::MemberNumber{.leg = leg,
                                      .member = static_cast<int>(lost - members.begin())};
        }
    }
    return std::nullopt;
}

/// The first member that satisfies @p is_due, in a leg that otherwise needs no change.
template <class Predicate>
std::optional<plan::MemberNumber> find_failing_member(const MoveConditions& conditions,
                                                      const v1::Volume& volume,
                                                      const Predicate& is_due) {
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        const auto& members = volume.legs(leg).members();
        for (int i = 0; i < members.size(); ++i) {
            const plan::MemberNumber number{.leg = leg, .member = i};
            if (is_due(members[i]) && !volume.placement().pinned() &&
                conditions.allow(volume, number)) {
                return number;
            }
        }
    }
    return std::nullopt;
}

/// Drops a successor that waits on a disk for which @p is_bad holds, if the leader has chosen it.
/// The member then gets another one.
template <class IsBad, class IsFailing>
std::optional<Step> drop_stuck_successor(const v1::Volume& volume, const IsBad& is_bad,
                                         const IsFailing& is_failing) {
    for (int i = 0; i < volume.legs_size(); ++i) {
        for (int j = 0; j < volume.legs(i).members_size(); ++j) {
            const v1::LogicalDisk& member = volume.legs(i).members(j);
            if (member.successor().sync() == v1::LogicalDisk::STALE && is_bad(member.successor()) &&
                (model::is_converting(member) || is_failing(member))) {
                return without_successor(volume, {.leg = i, .member = j});
            }
        }
    }
    return std::nullopt;
}

/// Allocates the first unallocated slice of @p volume for which there is space.
std::optional<Step> allocate_missing(plan::Allocator& allocator, const v1::Volume& volume) {
    for (int i = 0; i < volume.legs_size(); ++i) {
        for (int j = 0; j < volume.legs(i).members_size(); ++j) {
            if (!model::is_on(volume.legs(i).members(j), model::kUnallocated)) {
                continue;
            }
            Step step{.volume = volume, .words = {}};
            v1::LogicalDisk& member = *step.volume.mutable_legs(i)->mutable_members(j);
            if (const auto where =
                    allocator.extend(volume, volume.legs(i), member, member.size_bytes())) {
                step.words.push_back(
                    fmt::format("member {}.{} of volume {} gets its missing space {}", i, j,
                                volume.name(), *where));
                return step;
            }
        }
    }
    return std::nullopt;
}

}  // namespace

std::set<std::string> AutoRebuild::overdue_disks(const model::Cluster& cluster,
                                                 const std::set<std::string>& unusable, Time now) {
    const auto before = std::exchange(lost_since_, {});
    std::set<std::string> overdue;
    for (const std::string& name : unusable) {
        const v1::Disk& disk = cluster.disks.at(name);
        // A node in maintenance is expected back, and a drain replaces the members itself.
        if (cluster.nodes.contains(disk.node()) && cluster.nodes.at(disk.node()).has_evacuation()) {
            continue;
        }
        const Time since = before.contains(disk.uuid()) ? before.at(disk.uuid()) : now;
        lost_since_[disk.uuid()] = since;
        if (delay_.count() != 0 && now - since >= delay_) {
            overdue.insert(disk.uuid());
        }
    }
    return overdue;
}

std::optional<Step> AutoRebuild::complete_member(const model::Cluster& cluster, Time now) {
    if (now < next_allocation_) {
        return std::nullopt;
    }
    next_allocation_ = now + kAllocationRetry;
    plan::Allocator allocator(cluster);
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (auto step = volume.deleting() ? std::nullopt : allocate_missing(allocator, volume)) {
            next_allocation_ = now;
            return step;
        }
    }
    return std::nullopt;
}

std::vector<Step> AutoRebuild::steps(const model::Cluster& recorded,
                                     const store::Statuses& statuses, Time now) {
    const std::set<std::string> unusable = unusable_disks(recorded, statuses);
    const std::set<std::string> overdue = overdue_disks(recorded, unusable, now);
    std::erase_if(retry_at_, [&](const auto& entry) { return entry.second <= now; });
    if (auto step = complete_member(recorded, now)) {
        return {*std::move(step)};
    }
    const bool has_failing = delay_.count() != 0 && !model::failing_disks(recorded).empty();
    if (overdue.empty() && !has_failing) {
        return {};
    }
    const auto is_due = [&](const v1::LogicalDisk& member) {
        return model::any_disk(member,
                               [&](const std::string& uuid) { return overdue.contains(uuid); }) &&
               !retry_at_.contains(member.uuid());
    };
    const model::Topology topology(recorded);
    const auto is_failing = [&](const v1::LogicalDisk& member) {
        return model::any_disk(member,
                               [&](const std::string& uuid) {
                                   return topology.disk(uuid) != nullptr &&
                                          topology.disk(uuid)->failing();
                               }) &&
               !retry_at_.contains(member.uuid());
    };
    const auto is_bad = [&](const v1::LogicalDisk& member) {
        return is_due(member) || is_failing(member);
    };
    const MoveConditions conditions(recorded, statuses);
    model::Cluster cluster = recorded;
    std::vector<Step> found;
    // Failed attempts also count toward the limit, because failovers wait for this thread.
    int attempts = kMostRebuilds - count_rebuilds(recorded, statuses);
    for (const auto& [name, volume] : model::base_volumes(recorded)) {
        if (auto step = drop_stuck_successor(volume, is_bad, is_failing)) {
            found.push_back(*std::move(step));
            continue;
        }
        const auto lost = needs_rebuild(topology, statuses, volume)
                              ? find_lost_member(topology, volume, unusable, is_due)
                              : std::nullopt;
        const auto number =
            lost || !has_failing ? lost : find_failing_member(conditions, volume, is_failing);
        if (!number || attempts-- <= 0) {
            continue;
        }
        const Relocation wanted{.number = *number,
                                .is_lost = lost.has_value(),
                                .reason = lost ? "is lost" : "is failing",
                                .excluded = unusable};
        if (auto step = relocate(cluster, volume, wanted)) {
            cluster.volumes.at(name) = step->volume;
            found.push_back(std::move(*step));
        } else {
            spdlog::warn("cannot replace a {} member of volume {}: {}", lost ? "lost" : "failing",
                         name, step.error().message());
            retry_at_[volume.legs(number->leg).members(number->member).uuid()] =
                now + kPlacementRetry;
        }
    }
    return found;
}

}  // namespace dnvme::daemon
