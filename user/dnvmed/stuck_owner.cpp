// SPDX-License-Identifier: Apache-2.0
#include "stuck_owner.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/redundancy.h"
#include "model/winning_side.h"
#include "node_status.h"
#include "planned_move.h"
#include "sys/disks.h"

namespace dnvme::daemon {

namespace {

enum class Members { in_use, all };

/// Of one volume, and one node that has its legs, or has had them.
class Stuck {
  public:
    Stuck(const model::Places& places, const store::Statuses& statuses, const v1::Volume& volume,
          const std::string& node)
        : places_(places), statuses_(statuses), volume_(volume), node_(node) {}

    [[nodiscard]] std::optional<std::string> trouble(Members members) const;
    [[nodiscard]] std::optional<std::string> on_a_disk() const;
    [[nodiscard]] std::optional<std::string> on_a_leg() const;
    [[nodiscard]] std::optional<std::string> beside_a_leg() const;
    [[nodiscard]] std::optional<std::string> trouble_of_whole() const;
    [[nodiscard]] bool is_cut_off() const;

  private:
    [[nodiscard]] bool holds() const;
    /// The node gives no receipt before it has taken all down, not for its other disks either.
    [[nodiscard]] bool has_all_elsewhere() const {
        return has_all_without(places_, statuses_, volume_, node_);
    }
    [[nodiscard]] std::optional<std::string> trouble_of_taken(const v1::Volume& leg) const;
    [[nodiscard]] bool has_stood_on(const v1::Volume& leg) const;

    const model::Places& places_;
    const store::Statuses& statuses_;
    const v1::Volume& volume_;
    const std::string& node_;
};

/// Which disk of the node hangs.
std::optional<std::string> Stuck::trouble(Members members) const {
    for (const v1::Leg& leg : volume_.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const v1::FoundDisk* disk = find_disk(statuses_, places_.disk(member.disk_uuid()));
            if (disk != nullptr && disk->problem() == sys::kDiskHangs &&
                places_.node_of(member) == node_ &&
                (members == Members::all || member.sync() != v1::LogicalDisk::STALE)) {
                return lack_words(places_.where(member), disk->problem());
            }
        }
    }
    return std::nullopt;
}

/// Its legs are there, or are to start after a handover, and serve nothing. A node that is to let
/// go does not say so.
bool Stuck::holds() const {
    if (!model::has_let_go(volume_)) {
        return true;
    }
    const v1::VolumeStatus* told = find_volume(statuses_.online.at(node_), volume_.uuid());
    return told != nullptr && (told->built() || model::lacks_served(volume_)) &&
           told->health() == v1::HEALTH_DOWN;
}

/// To let go is to remove the gates of stale members, too.
std::optional<std::string> Stuck::on_a_disk() const {
    auto why = trouble(model::has_let_go(volume_) ? Members::in_use : Members::all);
    return why && holds() && has_all_elsewhere() ? why : std::nullopt;
}

/// Why the node cannot let go of a leg that was taken from it. The next owner may have recorded the
/// member stale by now.
std::optional<std::string> Stuck::trouble_of_taken(const v1::Volume& leg) const {
    if (!model::has_let_go(leg) || !model::has_to_let_go(leg, node_)) {
        return std::nullopt;
    }
    return Stuck(places_, statuses_, leg, node_).trouble(Members::all);
}

/// The same of any leg below the volume, or beside it. The gates over all of them belong to the
/// volume on top, whose plan on that node stops at the one that hangs.
std::optional<std::string> Stuck::trouble_of_whole() const {
    for (const v1::Volume* leg : places_.legs_of_whole(volume_)) {
        if (auto why = trouble_of_taken(*leg)) {
            return why;
        }
    }
    return std::nullopt;
}

/// A leg that is used from elsewhere as ever stays, and keeps its members.
std::optional<std::string> Stuck::beside_a_leg() const {
    const auto needs_node = [this](const v1::Volume* top) {
        return !model::is_handed_over(*top) || (!top->shut() && places_.node_of(*top) == node_) ||
               misses_leg(places_, statuses_, *top, volume_);
    };
    auto why = trouble_of_whole();
    return why && std::ranges::any_of(places_.above(volume_), needs_node) && has_all_elsewhere()
               ? why
               : std::nullopt;
}

/// A volume that has come to the node after the leg had left has sent nothing into it.
bool Stuck::has_stood_on(const v1::Volume& leg) const {
    return !model::has_let_go(volume_) ||
           volume_.handover().decided_unix_ms() <= leg.handover().decided_unix_ms();
}

/// Not while the node owns another leg, whose receipt would wait, too.
std::optional<std::string> Stuck::on_a_leg() const {
    std::optional<std::string> why;
    for (const v1::Leg& above : volume_.legs()) {
        const v1::Volume* leg = places_.below(above);
        if (leg == nullptr || places_.node_of(*leg) == node_) {
            return std::nullopt;
        }
        if (!why && has_stood_on(*leg)) {
            why = trouble_of_taken(*leg);
        }
    }
    return why;
}

bool Stuck::is_cut_off() const {
    const v1::VolumeStatus* told = find_volume(statuses_, node_, volume_.uuid());
    if (told == nullptr) {
        return false;
    }
    const auto may_be_reached = [&](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC && places_.node_of(member) != node_ &&
               std::ranges::count(told->unreached(), member.uuid()) == 0;
    };
    return has_all_elsewhere() && std::ranges::any_of(volume_.legs(), [&](const v1::Leg& leg) {
               return std::ranges::none_of(leg.members(), may_be_reached);
           });
}

}  // namespace

std::optional<std::string> why_unfit(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume, const std::string& node) {
    if (model::is_left_out(places, volume, node)) {
        return "it is isolated from the other nodes";
    }
    const Stuck stuck(places, statuses, volume, node);
    auto why = stuck.trouble(Members::in_use);
    return why ? why : stuck.trouble_of_whole();
}

bool has_all_without(const model::Places& places, const store::Statuses& statuses,
                     const v1::Volume& volume, const std::string& node) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const v1::LogicalDisk& member : leg.members()) {
            const v1::FoundDisk* disk = find_disk(statuses, places.disk(member.disk_uuid()));
            there.push_back(disk != nullptr && is_sound(*disk) && places.node_of(member) != node);
        }
        return model::is_enough(volume, leg, there);
    });
}

bool misses_leg(const model::Places& places, const store::Statuses& statuses, const v1::Volume& top,
                const v1::Volume& leg) {
    const v1::VolumeStatus* told = find_volume(statuses, places.node_of(top), top.uuid());
    return told != nullptr && std::ranges::any_of(top.legs(), [&](const v1::Leg& above) {
               return places.below(above) == &leg &&
                      std::ranges::count(told->unreached(), above.members(0).uuid()) != 0;
           });
}

bool misses_node(const model::Places& places, const store::Statuses& statuses,
                 const v1::Volume& volume, const std::string& node) {
    const std::string owner = places.node_of(volume);
    const v1::VolumeStatus* told = find_volume(statuses, owner, volume.uuid());
    if (told == nullptr || owner == node) {
        return false;
    }
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        const bool rebuilds = std::ranges::count(leg.members(), v1::LogicalDisk::REBUILDING,
                                                 &v1::LogicalDisk::sync) != 0;
        return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
            const bool is_given_up = member.sync() == v1::LogicalDisk::STALE &&
                                     member.trouble() == v1::LogicalDisk::ABSENT && !rebuilds;
            const v1::Disk* disk = places.disk(member.disk_uuid());
            return disk != nullptr && disk->node() == node && !is_unsound(statuses, disk) &&
                   (is_given_up || std::ranges::count(told->unreached(), member.uuid()) != 0);
        });
    });
}

bool is_apart_from_data(const model::Places& places, const store::Statuses& statuses,
                        const v1::Volume& volume, const std::string& node) {
    return misses_node(places, statuses, volume, node) &&
           !has_all_without(places, statuses, volume, places.node_of(volume));
}

std::optional<std::string> why_stuck(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume) {
    if (volume.shut() && model::has_let_go(volume)) {
        return std::nullopt;
    }
    const std::string node = places.node_with_legs(volume);
    const Stuck stuck(places, statuses, volume, node);
    auto why = model::is_spread(volume) ? stuck.on_a_leg() : stuck.on_a_disk();
    if (!why && !volume.leg_of().empty()) {
        why = stuck.beside_a_leg();
    }
    return why && can_be_followed(places, statuses, volume) ? why : std::nullopt;
}

std::optional<std::string> why_cut_off(const model::Places& places, const store::Statuses& statuses,
                                       const v1::Volume& volume) {
    const std::string node = places.node_with_legs(volume);
    if (model::is_spread(volume) || !Stuck(places, statuses, volume, node).is_cut_off() ||
        !can_be_followed(places, statuses, volume)) {
        return std::nullopt;
    }
    return fmt::format("node {} reaches no member on another node", node);
}

}  // namespace dnvme::daemon
