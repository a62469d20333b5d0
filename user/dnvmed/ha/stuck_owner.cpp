// SPDX-License-Identifier: Apache-2.0
#include "ha/stuck_owner.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "ha/switchover.h"
#include "model/controllers.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/tie_breaker.h"
#include "model/tls.h"

namespace dnvme::daemon {

namespace {

enum class Members { in_use, all };

/// Evaluates one volume on a node that has, or had, its legs.
class Stuck {
  public:
    Stuck(const model::Topology& topology, HealthReport health, const v1::Volume& volume,
          const std::string& node)
        : topology_(topology), health_(health), volume_(volume), node_(node) {}

    [[nodiscard]] std::optional<std::string> fault_reason(Members members) const;
    [[nodiscard]] std::optional<std::string> on_a_disk() const;
    [[nodiscard]] std::optional<std::string> on_a_leg() const;
    [[nodiscard]] std::optional<std::string> beside_a_leg() const;
    [[nodiscard]] std::optional<std::string> fault_of_volume() const;
    [[nodiscard]] bool is_cut_off() const;

  private:
    [[nodiscard]] bool holds() const;
    /// Required for a takeover, because a stuck node issues no fence receipt, even for its healthy
    /// disks, until it has removed all devices.
    [[nodiscard]] bool has_all_on_other_nodes() const {
        return has_all_without(topology_, health_, volume_, node_);
    }
    [[nodiscard]] std::optional<std::string> fault_of_taken(const v1::Volume& leg) const;
    [[nodiscard]] bool has_stood_on(const v1::Volume& leg) const;

    const model::Topology& topology_;
    const HealthReport health_;
    const v1::Volume& volume_;
    const std::string& node_;
};

/// Names the unresponsive disk of the node.
std::optional<std::string> Stuck::fault_reason(Members members) const {
    for (const v1::Leg& leg : volume_.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            if (health_.disks(topology_, member) == DiskHealth::unresponsive &&
                topology_.node_of(member) == node_ &&
                (members == Members::all || member.sync() != v1::LogicalDisk::STALE)) {
                return topology_.where(member) + ": it does not answer";
            }
        }
    }
    return std::nullopt;
}

/// Whether the legs exist or should start after an owner change, but serve no I/O. A node that has
/// to release the legs does not report this.
bool Stuck::holds() const {
    if (!model::is_release_settled(volume_)) {
        return true;
    }
    const auto reported = health_.volume(node_, volume_);
    return reported && (reported->is_built || model::lacks_served(volume_)) &&
           reported->health == v1::HEALTH_DOWN;
}

/// Releasing the legs also removes the gates of stale members.
std::optional<std::string> Stuck::on_a_disk() const {
    auto why = fault_reason(model::is_release_settled(volume_) ? Members::in_use : Members::all);
    return why && holds() && has_all_on_other_nodes() ? why : std::nullopt;
}

/// Why the node cannot release a leg that was taken from it. The new owner may already have
/// recorded the member as stale.
std::optional<std::string> Stuck::fault_of_taken(const v1::Volume& leg) const {
    if (!model::is_release_settled(leg) || !model::must_release(leg, node_)) {
        return std::nullopt;
    }
    return Stuck(topology_, health_, leg, node_).fault_reason(Members::all);
}

/// Like fault_of_taken(), for any leg of the multi-active volume. The gates above all legs belong
/// to that volume, so its plan on this node stops at the gate that hangs.
std::optional<std::string> Stuck::fault_of_volume() const {
    for (const v1::Volume* leg : topology_.legs_of_whole(volume_)) {
        if (auto why = fault_of_taken(*leg)) {
            return why;
        }
    }
    return std::nullopt;
}

/// Why this leg is blocked by a stuck sibling leg. If other nodes can still use this leg, it stays
/// on the node and keeps its members.
std::optional<std::string> Stuck::beside_a_leg() const {
    const auto needs_node = [this](const v1::Volume* top) {
        return !model::is_taken_over(*top) ||
               (!top->fenced() && topology_.node_of(*top) == node_) ||
               misses_leg(topology_, health_, *top, volume_);
    };
    auto why = fault_of_volume();
    return why && std::ranges::any_of(topology_.above(volume_), needs_node) &&
                   has_all_on_other_nodes()
               ? why
               : std::nullopt;
}

/// Whether the volume may have sent I/O to @p leg on this node. It has not if it moved here after
/// the leg had left.
bool Stuck::has_stood_on(const v1::Volume& leg) const {
    return !model::is_release_settled(volume_) ||
           volume_.owner_change().decided_unix_ms() <= leg.owner_change().decided_unix_ms();
}

/// Why the volume is blocked by one of its legs. Returns nullopt while the node owns another leg,
/// because the fence receipt of that leg would be blocked, too.
std::optional<std::string> Stuck::on_a_leg() const {
    std::optional<std::string> why;
    for (const v1::Leg& above : volume_.legs()) {
        const v1::Volume* leg = topology_.below(above);
        if (leg == nullptr || topology_.node_of(*leg) == node_) {
            return std::nullopt;
        }
        if (!why && has_stood_on(*leg)) {
            why = fault_of_taken(*leg);
        }
    }
    return why;
}

bool Stuck::is_cut_off() const {
    const auto reported = health_.volume(node_, volume_);
    if (!reported) {
        return false;
    }
    const auto may_be_reached = [&](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC && topology_.node_of(member) != node_ &&
               !reported->unreached.contains(member.uuid());
    };
    return has_all_on_other_nodes() && std::ranges::any_of(volume_.legs(), [&](const v1::Leg& leg) {
               return std::ranges::none_of(leg.members(), may_be_reached);
           });
}

}  // namespace

std::optional<std::string> why_unfit(const model::Topology& topology, HealthReport health,
                                     const v1::Volume& volume, const std::string& node) {
    if (model::is_left_out(topology, volume, node)) {
        return "it is isolated from the other nodes";
    }
    for (const v1::Leg& leg : volume.legs()) {
        if (leg.has_key() && health.lacks_key(node, leg.key().key_id())) {
            return "it lacks cluster key " + leg.key().key_id();
        }
    }
    if (model::has_tls_between_nodes(volume) && health.lacks_tls(node)) {
        return "it cannot use TLS";
    }
    const Stuck stuck(topology, health, volume, node);
    auto why = stuck.fault_reason(Members::in_use);
    return why ? why : stuck.fault_of_volume();
}

bool has_all_without(const model::Topology& topology, HealthReport health, const v1::Volume& volume,
                     const std::string& node) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const v1::LogicalDisk& member : leg.members()) {
            const DiskHealth disk = health.disks(topology, member);
            there.push_back(disk == DiskHealth::ok && topology.node_of(member) != node);
        }
        return model::is_enough(volume, leg, there);
    });
}

bool misses_leg(const model::Topology& topology, HealthReport health, const v1::Volume& top,
                const v1::Volume& leg) {
    const auto reported = health.volume(topology.node_of(top), top);
    return reported && std::ranges::any_of(top.legs(), [&](const v1::Leg& above) {
               return topology.below(above) == &leg &&
                      reported->unreached.contains(above.members(0).uuid());
           });
}

bool misses_node(const model::Topology& topology, HealthReport health, const v1::Volume& volume,
                 const std::string& node) {
    const std::string owner = topology.node_of(volume);
    const auto reported = health.volume(owner, volume);
    if (!reported || owner == node) {
        return false;
    }
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        const bool rebuilds = std::ranges::count(leg.members(), v1::LogicalDisk::REBUILDING,
                                                 &v1::LogicalDisk::sync) != 0;
        return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
            const bool is_given_up = member.sync() == v1::LogicalDisk::STALE &&
                                     member.fault_reason() == v1::LogicalDisk::ABSENT && !rebuilds;
            const v1::Disk* disk = topology.disk(member.disk_uuid());
            return disk != nullptr && disk->node() == node && !health.is_faulty(topology, member) &&
                   (is_given_up || reported->unreached.contains(member.uuid()));
        });
    });
}

bool is_cut_off_from_data(const model::Topology& topology, HealthReport health,
                          const v1::Volume& volume, const std::string& node) {
    return misses_node(topology, health, volume, node) &&
           !has_all_without(topology, health, volume, topology.node_of(volume));
}

std::optional<std::string> why_stuck(const model::Topology& topology, HealthReport health,
                                     const v1::Volume& volume) {
    if (volume.fenced() && model::is_release_settled(volume)) {
        return std::nullopt;
    }
    const std::string node = topology.node_with_legs(volume);
    const Stuck stuck(topology, health, volume, node);
    auto why = model::is_multi_active(volume) ? stuck.on_a_leg() : stuck.on_a_disk();
    if (!why && volume.has_leg_of()) {
        why = stuck.beside_a_leg();
    }
    return why && can_be_followed(topology, health, volume) ? why : std::nullopt;
}

std::optional<std::string> why_cut_off(const model::Topology& topology, HealthReport health,
                                       const v1::Volume& volume) {
    const std::string node = topology.node_with_legs(volume);
    if (model::is_multi_active(volume) || !Stuck(topology, health, volume, node).is_cut_off() ||
        !can_be_followed(topology, health, volume)) {
        return std::nullopt;
    }
    return fmt::format("node {} cannot reach any member on another node", node);
}

}  // namespace dnvme::daemon
