// SPDX-License-Identifier: Apache-2.0
#include "ha/failover.h"

#include <algorithm>

#include "ha/standby_choice.h"
#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "model/validity.h"

namespace dnvme::daemon {

namespace {

/// Evaluates one volume.
class FailoverDecision {
  public:
    FailoverDecision(const model::Topology& topology, HealthReport health, const v1::Volume& volume,
                     std::optional<std::int64_t> given_up_unix_s)
        : topology_(topology),
          health_(health),
          volume_(volume),
          given_up_unix_s_(given_up_unix_s) {}

    [[nodiscard]] std::optional<Takeover> decide() const;
    [[nodiscard]] std::string obstacle() const;

  private:
    [[nodiscard]] bool is_online(const std::string& node) const { return health_.is_online(node); }
    [[nodiscard]] bool is_lost(const std::string& node) const;
    [[nodiscard]] bool is_silent(const std::string& node) const;
    [[nodiscard]] bool waits_for_daemon(const std::string& node) const;
    [[nodiscard]] bool awaits_receipt() const;
    [[nodiscard]] bool has_lost_a_leg(const std::string& node) const;
    [[nodiscard]] std::optional<std::uint32_t> successor() const;
    [[nodiscard]] Takeover takeover(v1::Volume volume, const std::string& lost) const {
        const std::string owner = topology_.node_of(volume);
        return {.volume = std::move(volume), .lost = lost, .owner = owner};
    }
    [[nodiscard]] std::optional<Takeover> replace_owner(const std::string& lost, bool force) const;
    [[nodiscard]] std::optional<Takeover> fence_frontend() const;

    const model::Topology& topology_;
    const HealthReport health_;
    const v1::Volume& volume_;
    const std::optional<std::int64_t> given_up_unix_s_;
};

/// Whether all online nodes with an in-sync member have lost the heartbeat of @p node. There must
/// be at least one such observer.
bool FailoverDecision::is_silent(const std::string& node) const {
    bool has_observer = false;
    for (const auto& leg : volume_.legs()) {
        for (const auto& member : leg.members()) {
            const std::string observer = topology_.node_of(member);
            if (member.sync() != v1::LogicalDisk::IN_SYNC || !is_online(observer)) {
                continue;
            }
            if (!health_.has_timed_out_at(node, observer)) {
                return false;
            }
            has_observer = true;
        }
    }
    return has_observer;
}

/// Whether this is a leg that has yet to fence the previous owner of the volume above it.
bool FailoverDecision::awaits_receipt() const {
    return std::ranges::any_of(topology_.above(volume_), [this](const v1::Volume* top) {
        return std::ranges::any_of(top->legs(), [&](const v1::Leg& leg) {
            return topology_.below(leg) == &volume_ && !model::is_fenced_off(*top, leg.members(0));
        });
    });
}

/// Whether a leg of this volume was taken from @p node. The volume cannot follow that change
/// without the daemon.
bool FailoverDecision::has_lost_a_leg(const std::string& node) const {
    return std::ranges::any_of(volume_.legs(), [&](const v1::Leg& above) {
        const v1::Volume* leg = topology_.below(above);
        return leg != nullptr && model::is_release_settled(*leg) && model::must_release(*leg, node);
    });
}

/// Whether an owner change of this volume, or of one above or below it, needs the daemon of
/// @p node.
bool FailoverDecision::waits_for_daemon(const std::string& node) const {
    return !model::has_served(volume_) || awaits_receipt() || has_lost_a_leg(node);
}

/// Whether @p node requires a failover. Being offline is not enough: the data path keeps serving
/// without its daemon, although it cannot take part in an owner change.
bool FailoverDecision::is_lost(const std::string& node) const {
    const auto since = health_.offline_since(node);
    if (!since) {
        return false;
    }
    const bool is_given_up = given_up_unix_s_ && *since <= *given_up_unix_s_;
    return is_given_up || waits_for_daemon(node) || is_silent(node);
}

/// The previous owner if it is online and still has the legs; otherwise the best standby.
std::optional<std::uint32_t> FailoverDecision::successor() const {
    const std::uint32_t previous = volume_.owner_change().from();
    if (!model::is_release_settled(volume_) && previous != volume_.owner() &&
        model::has_controller(volume_, previous) &&
        is_online(topology_.node_of(volume_, previous))) {
        return previous;
    }
    return best_standby(topology_, health_, volume_,
                        eligible_standbys(topology_, health_, volume_));
}

std::optional<Takeover> FailoverDecision::replace_owner(const std::string& lost, bool force) const {
    const auto next = successor();
    if (!next) {
        return std::nullopt;
    }
    v1::Volume volume = volume_;
    model::move_owner(volume, *next);
    if (force) {
        model::force_owner_change(volume);
    }
    return takeover(std::move(volume), lost);
}

/// Fences the frontend of a lost node. Its hosts already use the other frontends, and its in-flight
/// writes must not overwrite their newer writes.
std::optional<Takeover> FailoverDecision::fence_frontend() const {
    const std::string node = topology_.node_of(volume_);
    const bool has_ended = volume_.fenced() && model::is_release_settled(volume_);
    if (volume_.deleting() || has_ended || !is_lost(node)) {
        return std::nullopt;
    }
    v1::Volume volume = volume_;
    if (!volume.fenced()) {
        model::fence(volume);
    }
    model::force_owner_change(volume);
    return takeover(std::move(volume), node);
}

std::optional<Takeover> FailoverDecision::decide() const {
    if (model::is_invalid(topology_, volume_)) {
        return std::nullopt;
    }
    if (model::is_active_active(volume_)) {
        return fence_frontend();
    }
    if (volume_.deleting() || !model::is_multi_node(volume_) ||
        !nodes_missed(topology_, health_, volume_).empty()) {
        return std::nullopt;
    }
    const std::string owner = topology_.node_of(volume_);
    if (model::is_release_settled(volume_)) {
        return is_lost(owner) && model::outlives_its_owner(volume_) ? replace_owner(owner, true)
                                                                    : std::nullopt;
    }
    // An owner change is in progress, and the previous owner still has the legs.
    const std::string before = topology_.node_of(volume_, volume_.owner_change().from());
    if (is_lost(owner)) {
        return replace_owner(owner, is_lost(before));
    }
    if (!is_lost(before)) {
        return std::nullopt;
    }
    v1::Volume volume = volume_;
    model::force_owner_change(volume);
    return takeover(std::move(volume), before);
}

std::string FailoverDecision::obstacle() const {
    if (!successor()) {
        return "no standby is ready; each one is offline, in maintenance, draining or still "
               "starting";
    }
    const auto survives_owner = [&](const v1::Leg& leg) {
        std::vector<bool> remaining;
        for (const auto& member : leg.members()) {
            const std::string node = topology_.node_of(member);
            remaining.push_back(is_online(node) && node != topology_.node_of(volume_));
        }
        return model::is_enough(volume_, leg, remaining);
    };
    // Legs that are volumes fail over by themselves.
    if (model::is_multi_active(volume_) || (model::outlives_its_owner(volume_) &&
                                            std::ranges::all_of(volume_.legs(), survives_owner))) {
        return "";
    }
    return model::has_parity(volume_.redundancy())
               ? "raid5 and raid6 fail over only if all members are in sync on other nodes"
               : "the other online nodes have no complete in-sync copy";
}

}  // namespace

std::string failover_obstacle(const model::Topology& topology, HealthReport health,
                              const v1::Volume& volume) {
    return FailoverDecision(topology, health, volume, std::nullopt).obstacle();
}

std::vector<Takeover> takeovers(const model::Cluster& cluster, HealthReport health,
                                std::optional<std::int64_t> given_up_unix_s) {
    std::vector<Takeover> found;
    const model::Topology topology(cluster);
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (auto takeover = FailoverDecision(topology, health, volume, given_up_unix_s).decide()) {
            found.push_back(std::move(*takeover));
        }
    }
    return found;
}

std::set<std::string> nodes_missed(const model::Topology& topology, HealthReport health,
                                   const v1::Volume& volume) {
    std::set<std::string> missed;
    for (const auto& leg : volume.legs()) {
        std::vector<bool> there;
        std::set<std::string> offline;
        for (const auto& member : leg.members()) {
            const std::string node = topology.node_of(member);
            there.push_back(health.is_online(node));
            if (!there.back() && member.sync() == v1::LogicalDisk::IN_SYNC) {
                offline.insert(node);
            }
        }
        if (!model::is_enough(volume, leg, there)) {
            missed.merge(offline);
        }
    }
    return missed;
}

}  // namespace dnvme::daemon
