// SPDX-License-Identifier: Apache-2.0
#include "rebalance/space_moves.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "plan/layers/thin/pool_layout.h"
#include "rebalance/rebuilds.h"
#include "rebalance/relocation.h"
#include "scheduler/allocator.h"

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kSpacePeriod{5};
/// Failovers wait for this thread, so one round tries to place only so many members.
constexpr int kMostPlacements = 8;
/// The new node of a member must have room for this many margins, so that it does not move again.
constexpr std::uint64_t kMarginsOfRoom = 4;
/// Disks are even if their shares of allocated space differ by no more than this.
constexpr double kTolerance = 0.1;

struct Candidate {
    const v1::Volume* volume = nullptr;
    plan::MemberNumber number;

    [[nodiscard]] const v1::Leg& leg() const { return volume->legs(number.leg); }
    [[nodiscard]] const v1::LogicalDisk& member() const { return leg().members(number.member); }
};

/// One examination of the cluster.
class SpaceSurvey {
  public:
    SpaceSurvey(const model::Cluster& cluster, const store::Statuses& statuses)
        : cluster_(cluster), topology_(cluster), conditions_(cluster, statuses), space_(cluster) {
        for (const auto& [name, volume] : model::base_volumes(cluster)) {
            for (int i = 0; i < volume.legs_size(); ++i) {
                for (int j = 0; j < volume.legs(i).members_size(); ++j) {
                    members_.push_back({.volume = &volume, .number = {.leg = i, .member = j}});
                }
            }
        }
    }

    /// Moves the member that has grown last off a node without room. One move frees space for the
    /// other members there, so they wait for its end.
    std::optional<Step> relieve() {
        std::set<std::string> relieved;  // nodes
        std::vector<Candidate> cramped;
        for (const Candidate& one : members_) {
            if (!one.member().has_successor()) {
                if (is_cramped(one) && may_move(one)) {
                    cramped.push_back(one);
                }
            } else if (!is_stuck(one.member().successor())) {
                relieved.insert(topology_.node_of(one.member()));
            } else if (is_cramped(one)) {
                return without_successor(*one.volume, one.number);
            }
        }
        std::ranges::stable_sort(cramped, std::greater(), [](const Candidate& one) {
            return one.leg().sparse().sample_unix_ms();
        });
        for (const Candidate& one : cramped) {
            const std::uint64_t bytes =
                one.member().size_bytes() + kMarginsOfRoom * plan::pool_margin(one.leg());
            const auto has_room = [&](const v1::Disk& disk) {
                return room_on(one, disk.node()) >= bytes;
            };
            if (auto step = relieved.contains(topology_.node_of(one.member()))
                                ? std::nullopt
                                : move(one, "has no room for growth", has_room)) {
                return step;
            }
        }
        return std::nullopt;
    }

    /// The usable disks, the fullest first. Empty if they are even.
    std::vector<const v1::Disk*> uneven_disks() {
        std::vector<const v1::Disk*> disks;
        for (const auto& [name, disk] : cluster_.disks) {
            if (!conditions_.unusable().contains(name)) {
                disks.push_back(&disk);
            }
        }
        std::ranges::stable_sort(disks, std::greater(),
                                 [&](const v1::Disk* disk) { return use_of(*disk); });
        if (!disks.empty() && use_of(*disks.front()) - use_of(*disks.back()) <= kTolerance) {
            disks.clear();
        }
        return disks;
    }

    /// Moves a member off @p from. The target must stay less full than @p from is now, so no
    /// member moves back. Members beside their owner move last, because they serve its reads.
    std::optional<Step> unload(const v1::Disk& from) {
        std::vector<Candidate> found;
        std::ranges::copy_if(members_, std::back_inserter(found), [&](const Candidate& one) {
            return model::is_on(one.member(), from.uuid()) &&
                   model::has_raid(one.volume->redundancy()) && may_move(one);
        });
        std::ranges::stable_sort(found, std::greater(), [&](const Candidate& one) {
            return std::pair(topology_.node_of(*one.volume) != from.node(),
                             one.member().size_bytes());
        });
        const double use = use_of(from);
        for (const Candidate& one : found) {
            const auto is_emptier = [&](const v1::Disk& disk) {
                return use_of(disk) < use - kTolerance &&
                       use_of(disk, one.member().size_bytes()) < use - kTolerance / 2 &&
                       keeps_spread(one, disk.node());
            };
            if (auto step = move(one, "is fuller than others", is_emptier)) {
                return step;
            }
        }
        return std::nullopt;
    }

  private:
    /// An unallocated slice does not count as an unusable disk here.
    [[nodiscard]] bool may_move(const Candidate& one) const {
        v1::Volume volume = *one.volume;
        model::cut_member(
            *volume.mutable_legs(one.number.leg)->mutable_members(one.number.member),
            one.member().size_bytes() - model::bytes_on(one.member(), model::kUnallocated));
        return !volume.placement().pinned() && !volume.has_flatten() &&
               conditions_.allow(volume, one.number);
    }

    [[nodiscard]] bool is_stuck(const v1::LogicalDisk& successor) const {
        return successor.sync() == v1::LogicalDisk::STALE &&
               model::any_disk(successor, [&](const std::string& uuid) {
                   const v1::Disk* disk = topology_.disk(uuid);
                   return disk == nullptr || conditions_.unusable().contains(disk->name());
               });
    }

    /// Whether the next growth of a thin pool would not fit, or an earlier one still does not.
    bool is_cramped(const Candidate& one) {
        const bool grows = one.leg().thin() && !model::has_all_blocks(one.leg());
        const std::uint64_t needed = model::bytes_on(one.member(), model::kUnallocated) +
                                     (grows ? plan::pool_margin(one.leg()) : 0);
        if (needed == 0) {
            return false;
        }
        std::uint64_t room = 0;
        for (const v1::Disk* disk : space_.disks_for(*one.volume, one.leg(), one.member())) {
            room += space_.space_of(*disk).total();
        }
        return room < needed;
    }

    /// The space that a successor of the member could get on @p node.
    std::uint64_t room_on(const Candidate& one, const std::string& node) {
        std::uint64_t room = 0;
        for (const auto& [name, disk] : cluster_.disks) {
            if (disk.node() == node && space_.suits(*one.volume, one.leg(), disk)) {
                room += space_.space_of(disk).total();
            }
        }
        return room;
    }

    /// The allocated share of @p disk, with @p more bytes.
    double use_of(const v1::Disk& disk, std::uint64_t more = 0) {
        const plan::placement::FreeSpace& space = space_.space_of(disk);
        return static_cast<double>(space.capacity() - space.total() + more) /
               static_cast<double>(std::max<std::uint64_t>(space.capacity(), 1));
    }

    /// Whether the member would share no node, rack or site on @p node that it does not share now,
    /// and no node with another volume of its anti-affinity key.
    [[nodiscard]] bool keeps_spread(const Candidate& one, const std::string& node) const {
        const std::string here = topology_.node_of(one.member());
        const auto closeness = [&](const std::string& a, const std::string& b) {
            return std::tuple(topology_.site_of(a) == topology_.site_of(b),
                              topology_.rack_of(a) == topology_.rack_of(b), a == b);
        };
        const auto gets_closer = [&](const v1::LogicalDisk& other) {
            const std::string there = topology_.node_of(other);
            return &other != &one.member() && closeness(node, there) > closeness(here, there);
        };
        const std::string& key = one.volume->placement().anti_affinity();
        const auto has_same_key = [&](const Candidate& other) {
            return other.volume != one.volume && other.volume->placement().anti_affinity() == key &&
                   topology_.node_of(other.member()) == node;
        };
        return std::ranges::none_of(one.leg().members(), gets_closer) &&
               (key.empty() || node == here || std::ranges::none_of(members_, has_same_key));
    }

    /// Moves the member to disks for which @p is_target holds.
    template <class IsTarget>
    std::optional<Step> move(const Candidate& one, const char* reason, const IsTarget& is_target) {
        if (placements_ >= kMostPlacements) {
            return std::nullopt;
        }
        std::set<std::string> excluded = conditions_.unusable();
        for (const auto& [name, disk] : cluster_.disks) {
            if (!space_.suits(*one.volume, one.leg(), disk) || !is_target(disk)) {
                excluded.insert(name);
            }
        }
        if (excluded.size() == cluster_.disks.size()) {
            return std::nullopt;
        }
        ++placements_;
        auto step = relocate(cluster_, *one.volume,
                             {.number = one.number, .reason = reason, .excluded = excluded});
        return step ? std::optional(*std::move(step)) : std::nullopt;
    }

    const model::Cluster& cluster_;
    const model::Topology topology_;
    const MoveConditions conditions_;
    plan::Allocator space_;
    std::vector<Candidate> members_;
    int placements_ = 0;
};

/// Whether neither an operator nor a fault is changing the places of members.
bool is_quiet(const model::Cluster& cluster, const store::Statuses& statuses) {
    return count_rebuilds(cluster, statuses) == 0 &&
           std::ranges::all_of(cluster.nodes, [&](const auto& entry) {
               return statuses.online.contains(entry.first) && !entry.second.has_evacuation() &&
                      entry.second.rebalance_since_unix_s() == 0;
           });
}

}  // namespace

std::vector<Step> SpaceMoves::steps(const model::Cluster& cluster, const store::Statuses& statuses,
                                    Time now) {
    if (now < next_) {
        return {};
    }
    next_ = now + kSpacePeriod;
    SpaceSurvey survey(cluster, statuses);
    if (auto step =
            count_rebuilds(cluster, statuses) < kMostRebuilds ? survey.relieve() : std::nullopt) {
        return {*std::move(step)};
    }
    const auto disks = delay_.count() == 0 ? std::vector<const v1::Disk*>() : survey.uneven_disks();
    uneven_since_ = disks.empty() ? std::nullopt : std::optional(uneven_since_.value_or(now));
    if (!uneven_since_ || now - *uneven_since_ < delay_ || !is_quiet(cluster, statuses)) {
        return {};
    }
    for (const v1::Disk* disk : disks) {
        if (auto step = survey.unload(*disk)) {
            return {*std::move(step)};
        }
    }
    uneven_since_ = now;
    return {};
}

}  // namespace dnvme::daemon
