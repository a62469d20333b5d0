// SPDX-License-Identifier: Apache-2.0
#include "rebalance/conversion.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "model/checksums.h"
#include "model/controller_nodes.h"
#include "model/feature_level.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/slices.h"
#include "model/validity.h"
#include "rebalance/rebuilds.h"
#include "scheduler/grow_legs.h"

namespace dnvme::daemon {

namespace {

/// A conversion leaves this fraction of the disks free, so that thin volumes can still grow.
constexpr std::uint64_t kReserveDivisor = 10;

/// Legs that are about to be discarded or handed over are not converted.
bool may_convert(const v1::Volume& volume, bool may_begin) {
    return model::awaits_checksums(volume) && !volume.has_flatten() && !volume.has_migration() &&
           !volume.has_retained() && !volume.has_transfer() && !volume.has_origin() &&
           (model::has_checksums(volume) || (may_begin && !volume.scrub().has_current())) &&
           std::ranges::none_of(volume.legs(), model::is_moving);
}

/// The last step of a conversion, which moves no data.
bool may_become_sparse(const v1::Volume& volume) {
    const auto is_converted = [](const v1::Leg& leg) {
        return !leg.has_sparse() && leg.formatted() && !leg.members().empty() &&
               plan::can_be_sparse(model::data_bytes(leg.members(0))) &&
               std::ranges::all_of(model::LogicalDisks(leg), [](const v1::LogicalDisk& member) {
                   return member.checksums() && member.sync() == v1::LogicalDisk::IN_SYNC;
               });
    };
    return model::has_checksums(volume) && !volume.deleting() && !volume.has_growth() &&
           std::ranges::all_of(volume.legs(), is_converted);
}

/// The arrays get their headroom now, and the pools the metadata for a balloon. If the disks lack
/// the space for that, it comes with the next growth.
Step sparse_step(const model::Cluster& recorded, v1::Volume volume) {
    for (v1::Leg& leg : *volume.mutable_legs()) {
        plan::make_sparse(leg);
    }
    auto grown = plan::fit_pools(recorded, volume);
    return {.volume = grown ? std::move(grown->volume) : volume,
            .words = {fmt::format("the members of volume {} are sparse now", volume.name())}};
}

class Converter {
  public:
    Converter(const model::Cluster& recorded, const store::Statuses& statuses)
        : recorded_(recorded),
          topology_(recorded),
          conditions_(recorded, statuses),
          allocator_(recorded, conditions_.unusable()) {}

    std::optional<Step> next(const v1::Volume& volume) {
        Step step{.volume = volume, .words = {}};
        for (int leg = 0; leg < volume.legs_size() && !step.rebuilds; ++leg) {
            for (int i = 0; i < volume.legs(leg).members_size() && !step.rebuilds; ++i) {
                if (const plan::MemberNumber number{.leg = leg, .member = i};
                    is_ready(volume, number)) {
                    convert(number, step);
                }
            }
        }
        return step.words.empty() ? std::nullopt : std::optional(std::move(step));
    }

  private:
    /// A member that is about to leave its disk is converted afterwards.
    [[nodiscard]] bool is_ready(const v1::Volume& volume, plan::MemberNumber number) const {
        const v1::LogicalDisk& member = volume.legs(number.leg).members(number.member);
        const auto is_kept = [&](const std::string& uuid) {
            const v1::Disk& disk = *topology_.disk(uuid);
            const auto node = recorded_.nodes.find(disk.node());
            return !disk.failing() && node != recorded_.nodes.end() &&
                   !node->second.has_evacuation();
        };
        return !member.checksums() && member.sync() == v1::LogicalDisk::IN_SYNC &&
               conditions_.allow(volume, number) && model::all_disks(member, is_kept);
    }

    /// Uses the first disk with a large enough extent. Otherwise it starts on the member's own
    /// disk, onto which a successor cannot be extended.
    std::optional<v1::LogicalDisk> place(const v1::Volume& volume, const v1::Leg& leg,
                                         const v1::LogicalDisk& member) {
        const std::uint64_t bytes = model::space_for(true, member.size_bytes());
        const std::vector<const v1::Disk*> disks = allocator_.disks_for(volume, leg, member);
        std::uint64_t free = 0;
        std::uint64_t reserve = 0;
        for (const v1::Disk* disk : disks) {
            free += allocator_.space_of(*disk).total();
            reserve += disk->size_bytes() / kReserveDivisor;
        }
        const v1::Disk* first = std::ranges::max(disks, {}, [&](const v1::Disk* disk) {
            const std::uint64_t largest = allocator_.space_of(*disk).largest();
            return std::tuple(largest >= bytes, largest != 0 && model::is_on(member, disk->uuid()),
                              std::min(bytes, largest));
        });
        v1::LogicalDisk successor = plan::new_member(member, *first, 0, 0, unix_now());
        successor.set_checksums(true);
        return free >= bytes + reserve && allocator_.allocate(volume, leg, successor, bytes)
                   ? std::optional(std::move(successor))
                   : std::nullopt;
    }

    void convert(plan::MemberNumber number, Step& step) {
        v1::Volume& volume = step.volume;
        v1::LogicalDisk& member = *volume.mutable_legs(number.leg)->mutable_members(number.member);
        const std::string name =
            fmt::format("member {}.{} of volume {}", number.leg, number.member, volume.name());
        auto successor = place(volume, volume.legs(number.leg), member);
        if (!successor) {
            if (!member.lacks_space_to_convert()) {
                step.words.push_back(name + " lacks the space to get checksums");
            }
            member.set_lacks_space_to_convert(true);
            return;
        }
        step.words.push_back(
            fmt::format("{} gets checksums on {}", name, topology_.where(*successor)));
        step.rebuilds = true;
        member.clear_lacks_space_to_convert();
        plan::move_member(volume, number, *std::move(successor));
        begin_conversion(volume);
        // The next volume must see the ports of this one as taken.
        model::Cluster& cluster = edited_ ? *edited_ : edited_.emplace(recorded_);
        model::settle(cluster, volume, topology_.node_of(volume, 0));
        cluster.volumes.at(volume.name()) = volume;
    }

    const model::Cluster& recorded_;
    const model::Topology topology_;
    const MoveConditions conditions_;
    plan::Allocator allocator_;
    std::optional<model::Cluster> edited_;
};

}  // namespace

void begin_conversion(v1::Volume& volume) {
    if (!model::has_checksums(volume)) {
        model::schedule_default_scrubs(volume, unix_now());
    }
    for (v1::Leg& leg : *volume.mutable_legs()) {
        leg.set_checksums(true);
    }
}

std::vector<Step> conversion_steps(const model::Cluster& recorded, const store::Statuses& statuses,
                                   bool converts_all) {
    if (model::feature_level(recorded.self) < model::kChecksumLevel) {
        return {};
    }
    // One at a time, because each may allocate space.
    for (const auto& [name, volume] : model::base_volumes(recorded)) {
        if (may_become_sparse(volume) && !model::is_invalid(model::Topology(recorded), volume)) {
            return {sparse_step(recorded, volume)};
        }
    }
    if (std::ranges::none_of(recorded.volumes, [&](const auto& entry) {
            return may_convert(entry.second, converts_all);
        })) {
        return {};
    }
    std::vector<Step> steps;
    Converter converter(recorded, statuses);
    int moves = count_rebuilds(recorded, statuses);
    for (const auto& [name, volume] : model::base_volumes(recorded)) {
        if (auto step = moves < kMostConversions && may_convert(volume, converts_all)
                            ? converter.next(volume)
                            : std::nullopt) {
            moves += step->rebuilds ? 1 : 0;
            steps.push_back(*std::move(step));
        }
    }
    return steps;
}

}  // namespace dnvme::daemon
