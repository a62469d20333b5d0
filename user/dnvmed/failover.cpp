// SPDX-License-Identifier: Apache-2.0
#include "failover.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "model/sense.h"
#include "standby_choice.h"

namespace dnvme::daemon {

namespace {

/// What there is to say about one volume.
class Judge {
  public:
    Judge(const model::Places& places, const store::Statuses& statuses, const v1::Volume& volume,
          std::optional<std::int64_t> given_up_unix_s)
        : places_(places),
          statuses_(statuses),
          volume_(volume),
          given_up_unix_s_(given_up_unix_s) {}

    [[nodiscard]] std::optional<Takeover> decide() const;
    [[nodiscard]] std::string obstacle() const;

  private:
    [[nodiscard]] bool is_online(const std::string& node) const {
        return statuses_.online.contains(node);
    }
    [[nodiscard]] bool is_lost(const std::string& node) const;
    [[nodiscard]] bool is_silent(const std::string& node) const;
    [[nodiscard]] bool waits_for_daemon(const std::string& node) const;
    [[nodiscard]] bool owes_a_receipt() const;
    [[nodiscard]] bool has_lost_a_leg(const std::string& node) const;
    [[nodiscard]] std::optional<std::uint32_t> successor() const;
    [[nodiscard]] Takeover takeover(v1::Volume volume, const std::string& lost) const {
        const std::string owner = places_.node_of(volume);
        return {.volume = std::move(volume), .lost = lost, .owner = owner};
    }
    [[nodiscard]] std::optional<Takeover> replace_owner(const std::string& lost, bool force) const;
    [[nodiscard]] std::optional<Takeover> shut_front() const;

    const model::Places& places_;
    const store::Statuses& statuses_;
    const v1::Volume& volume_;
    const std::optional<std::int64_t> given_up_unix_s_;
};

/// Somebody has to have looked: without a witness nothing is known.
bool Judge::is_silent(const std::string& node) const {
    bool witnessed = false;
    for (const auto& leg : volume_.legs()) {
        for (const auto& member : leg.members()) {
            const auto witness = statuses_.online.find(places_.node_of(member));
            if (member.sync() != v1::LogicalDisk::IN_SYNC || witness == statuses_.online.end()) {
                continue;
            }
            const auto& silent = witness->second.silent();
            if (std::ranges::find(silent, node) == silent.end()) {
                return false;
            }
            witnessed = true;
        }
    }
    return witnessed;
}

/// As a leg, to a volume on top whose owner changes.
bool Judge::owes_a_receipt() const {
    return std::ranges::any_of(places_.above(volume_), [this](const v1::Volume* top) {
        return std::ranges::any_of(top->legs(), [&](const v1::Leg& leg) {
            return places_.below(leg) == &volume_ && !model::is_fenced_off(*top, leg.members(0));
        });
    });
}

/// One that it stands on was taken from @p node: what is on top cannot follow that by itself.
bool Judge::has_lost_a_leg(const std::string& node) const {
    return std::ranges::any_of(volume_.legs(), [&](const v1::Leg& above) {
        const v1::Volume* leg = places_.below(above);
        return leg != nullptr && model::has_let_go(*leg) && model::has_to_let_go(*leg, node);
    });
}

/// For a step of a handover: of this volume, of one on top of it, or of one below.
bool Judge::waits_for_daemon(const std::string& node) const {
    return !model::has_served(volume_) || owes_a_receipt() || has_lost_a_leg(node);
}

/// A data path serves without its daemon, but takes no step of a handover.
bool Judge::is_lost(const std::string& node) const {
    const auto absence = statuses_.absent.find(node);
    if (is_online(node) || absence == statuses_.absent.end()) {
        return false;
    }
    const bool is_given_up =
        given_up_unix_s_ && absence->second.since_unix_s() <= *given_up_unix_s_;
    return is_given_up || waits_for_daemon(node) || is_silent(node);
}

/// Who gave the volume up last, if that one is still there: it has the legs. Else one that is, and
/// stays.
std::optional<std::uint32_t> Judge::successor() const {
    std::vector<std::uint32_t> able;
    for (std::uint32_t number = 0; model::has_controller(volume_, number); ++number) {
        if (number == volume_.owner() || !is_online(places_.node_of(volume_, number))) {
            continue;
        }
        if (!model::has_let_go(volume_) && volume_.handover().from() == number) {
            return number;
        }
        if (!places_.takes_leave(places_.node_of(volume_, number)) &&
            model::may_hand_over(volume_, number)) {
            able.push_back(number);
        }
    }
    return best_standby(places_, statuses_, volume_, able);
}

std::optional<Takeover> Judge::replace_owner(const std::string& lost, bool force) const {
    const auto next = successor();
    if (!next) {
        return std::nullopt;
    }
    v1::Volume volume = volume_;
    model::take_elsewhere(volume, *next);
    if (force) {
        model::force_handover(volume);
    }
    return takeover(std::move(volume), lost);
}

/// Hosts use the others already: what it has on its way must not land behind what they send there.
std::optional<Takeover> Judge::shut_front() const {
    const std::string node = places_.node_of(volume_);
    const bool has_ended = volume_.shut() && model::has_let_go(volume_);
    if (volume_.deleting() || has_ended || !is_lost(node)) {
        return std::nullopt;
    }
    v1::Volume volume = volume_;
    if (!volume.shut()) {
        model::shut(volume);
    }
    model::force_handover(volume);
    return takeover(std::move(volume), node);
}

std::optional<Takeover> Judge::decide() const {
    if (model::is_senseless(places_, volume_)) {
        return std::nullopt;
    }
    if (model::is_active_active(volume_)) {
        return shut_front();
    }
    if (volume_.deleting() || !model::are_apart(volume_) ||
        !nodes_missed(places_, statuses_, volume_).empty()) {
        return std::nullopt;
    }
    const std::string owner = places_.node_of(volume_);
    if (model::has_let_go(volume_)) {
        return is_lost(owner) && model::outlives_its_owner(volume_) ? replace_owner(owner, true)
                                                                    : std::nullopt;
    }
    // In the middle of a change: the owner before has the legs.
    const std::string before = places_.node_of(volume_, volume_.handover().from());
    if (is_lost(owner)) {
        return replace_owner(owner, is_lost(before));
    }
    if (!is_lost(before)) {
        return std::nullopt;
    }
    v1::Volume volume = volume_;
    model::force_handover(volume);
    return takeover(std::move(volume), before);
}

std::string Judge::obstacle() const {
    if (!successor()) {
        return "no standby is ready; each one is offline, in maintenance, draining or still "
               "starting";
    }
    const auto survives_owner = [&](const v1::Leg& leg) {
        std::vector<bool> remaining;
        for (const auto& member : leg.members()) {
            const std::string node = places_.node_of(member);
            remaining.push_back(is_online(node) && node != places_.node_of(volume_));
        }
        return model::is_enough(volume_, leg, remaining);
    };
    // Legs that are volumes fail over by themselves.
    if (model::is_spread(volume_) || (model::outlives_its_owner(volume_) &&
                                      std::ranges::all_of(volume_.legs(), survives_owner))) {
        return "";
    }
    return model::has_parity(volume_.redundancy())
               ? "raid5 and raid6 fail over only if all members are in sync on other nodes"
               : "the other online nodes have no complete in-sync copy";
}

}  // namespace

std::string failover_obstacle(const model::Places& places, const store::Statuses& statuses,
                              const v1::Volume& volume) {
    return Judge(places, statuses, volume, std::nullopt).obstacle();
}

std::vector<Takeover> takeovers(const model::Cluster& cluster, const store::Statuses& statuses,
                                std::optional<std::int64_t> given_up_unix_s) {
    std::vector<Takeover> found;
    const model::Places places(cluster);
    for (const auto& [name, volume] : cluster.volumes) {
        if (auto takeover = Judge(places, statuses, volume, given_up_unix_s).decide()) {
            found.push_back(std::move(*takeover));
        }
    }
    return found;
}

std::set<std::string> nodes_missed(const model::Places& places, const store::Statuses& statuses,
                                   const v1::Volume& volume) {
    std::set<std::string> missed;
    for (const auto& leg : volume.legs()) {
        std::vector<bool> there;
        std::set<std::string> offline;
        for (const auto& member : leg.members()) {
            const std::string node = places.node_of(member);
            there.push_back(statuses.online.contains(node));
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
