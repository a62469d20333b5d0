// SPDX-License-Identifier: Apache-2.0
#include "front_choice.h"

#include <algorithm>
#include <set>
#include <utility>

#include "departure.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/sense.h"
#include "model/winning_side.h"
#include "node_status.h"

namespace dnvme::daemon {

namespace {

/// A member is on record as rebuilding also while it fails its trial.
bool gets_nothing_to(const model::Places& places, const store::Statuses& statuses,
                     const v1::Volume& leg, const std::string& node) {
    const auto is_lost = [&](const v1::LogicalDisk& member) {
        return member.trouble() == v1::LogicalDisk::ABSENT && places.node_of(member) == node &&
               !is_unsound(statuses, places.disk(member.disk_uuid()));
    };
    const std::string owner = places.node_of(leg);
    const v1::VolumeStatus* told = find_volume(statuses, owner, leg.uuid());
    return owner != node && told != nullptr && told->rebuilds().empty() &&
           std::ranges::any_of(leg.legs(0).members(), is_lost);
}

/// Behind a link that carries no block it would look well, and keep each write until that times
/// out.
bool is_left_to_others(const model::Places& places, const model::Cluster& cluster,
                       const store::Statuses& statuses, const v1::Volume& front) {
    const auto is_apart = [&](const v1::Volume* leg) {
        return gets_nothing_to(places, statuses, *leg, places.node_of(front));
    };
    return (model::is_left_out(places, front, places.node_of(front)) ||
            std::ranges::any_of(places.legs_of_whole(front), is_apart)) &&
           is_served_without(cluster, statuses, front) &&
           check_hosts_have_another(cluster, statuses, front).has_value();
}

}  // namespace

std::vector<v1::Volume> FrontChoice::reopened(const model::Cluster& cluster,
                                              const store::Statuses& statuses, Time now) {
    const model::Places places(cluster);
    const auto is_online = [&](const v1::Volume& front) {
        return statuses.online.contains(places.node_of(front));
    };
    std::set<std::string> served;  // by namespace
    for (const auto& [name, volume] : cluster.volumes) {
        if (model::is_active_active(volume) && !volume.shut() && is_online(volume)) {
            served.insert(model::namespace_of(volume));
        }
    }
    const auto before = std::exchange(views_, {});
    std::vector<v1::Volume> reopened;
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.deleting() || volume.retires() || !model::may_reopen(volume) ||
            !is_online(volume) || places.takes_leave(places.node_of(volume)) ||
            model::is_senseless(places, volume)) {
            continue;
        }
        const auto seen = before.find(volume.uuid());
        const bool is_same = seen != before.end() && seen->second.epoch == volume.epoch();
        const Time since = is_same ? seen->second.since : now;
        // Hosts that have nobody to ask wait for the first one.
        const bool is_only = served.insert(model::namespace_of(volume)).second;
        if (is_only ||
            (now - since >= kQuiet && !is_left_to_others(places, cluster, statuses, volume))) {
            model::reopen(reopened.emplace_back(volume));
        }
        views_[volume.uuid()] = {.epoch = volume.epoch(), .since = since};
    }
    return reopened;
}

std::vector<v1::Volume> retired_fronts(const model::Cluster& cluster) {
    std::vector<v1::Volume> retired;
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.retires() && model::is_shut_off(volume)) {
            retired.push_back(volume);
        }
    }
    return retired;
}

}  // namespace dnvme::daemon
