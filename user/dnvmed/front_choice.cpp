// SPDX-License-Identifier: Apache-2.0
#include "front_choice.h"

#include <algorithm>
#include <set>
#include <utility>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"

namespace dnvme::daemon {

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
            !is_online(volume) || places.takes_leave(places.node_of(volume))) {
            continue;
        }
        const auto seen = before.find(volume.uuid());
        const bool is_same = seen != before.end() && seen->second.epoch == volume.epoch();
        const Time since = is_same ? seen->second.since : now;
        // Hosts that have nobody to ask wait for the first one.
        const bool is_only = served.insert(model::namespace_of(volume)).second;
        if (is_only || now - since >= kQuiet) {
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
