// SPDX-License-Identifier: Apache-2.0
#include "ha/frontend_choice.h"

#include <algorithm>
#include <set>
#include <utility>

#include "ha/evacuation.h"
#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/owner_change.h"
#include "model/tie_breaker.h"
#include "model/topology.h"
#include "model/validity.h"

namespace dnvme::daemon {

namespace {

/// Whether the owner of @p leg cannot write to @p node. A member is recorded as rebuilding even
/// while its test I/O fails, so this checks the reported rebuilds.
bool gets_nothing_to(const model::Topology& topology, HealthReport health, const v1::Volume& leg,
                     const std::string& node) {
    const auto is_lost = [&](const v1::LogicalDisk& member) {
        return member.fault_reason() == v1::LogicalDisk::ABSENT &&
               topology.node_of(member) == node && !health.is_faulty(topology, member);
    };
    const std::string owner = topology.node_of(leg);
    const auto reported = health.volume(owner, leg);
    return owner != node && reported && !reported->is_rebuilding &&
           std::ranges::any_of(leg.legs(0).members(), is_lost);
}

/// Whether the frontend should stay fenced. Behind a link that passes no data it would appear
/// healthy, and delay each write until a timeout.
bool is_left_to_others(const model::Topology& topology, const model::Cluster& cluster,
                       HealthReport health, const v1::Volume& frontend) {
    const auto is_apart = [&](const v1::Volume* leg) {
        return gets_nothing_to(topology, health, *leg, topology.node_of(frontend));
    };
    return (model::is_left_out(topology, frontend, topology.node_of(frontend)) ||
            std::ranges::any_of(topology.legs_of_whole(frontend), is_apart)) &&
           is_served_without(cluster, health, frontend) &&
           check_hosts_have_another(cluster, health, frontend).has_value();
}

}  // namespace

std::vector<v1::Volume> FrontendChoice::reinstated(const model::Cluster& cluster,
                                                   HealthReport health, Time now) {
    const model::Topology topology(cluster);
    const auto is_online = [&](const v1::Volume& frontend) {
        return health.is_online(topology.node_of(frontend));
    };
    std::set<std::string> served;  // by namespace
    for (const auto& [name, volume] : cluster.volumes) {
        if (model::is_active_active(volume) && !volume.fenced() && is_online(volume)) {
            served.insert(model::namespace_of(volume));
        }
    }
    const auto before = std::exchange(views_, {});
    std::vector<v1::Volume> reinstated;
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.deleting() || volume.retires() || !model::may_reinstate(volume) ||
            !is_online(volume) || topology.is_evacuating(topology.node_of(volume)) ||
            model::is_invalid(topology, volume)) {
            continue;
        }
        const auto seen = before.find(volume.uuid());
        const bool is_same = seen != before.end() && seen->second.epoch == volume.epoch();
        const Time since = is_same ? seen->second.since : now;
        // Without any serving frontend, the hosts are waiting, so reinstate the first one at once.
        const bool is_only = served.insert(model::namespace_of(volume)).second;
        if (is_only || (now - since >= timers::kReinstateDelay &&
                        !is_left_to_others(topology, cluster, health, volume))) {
            model::reinstate(reinstated.emplace_back(volume));
        }
        views_[volume.uuid()] = {.epoch = volume.epoch(), .since = since};
    }
    return reinstated;
}

std::vector<v1::Volume> retired_frontends(const model::Cluster& cluster) {
    std::vector<v1::Volume> retired;
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.retires() && model::is_fence_complete(volume)) {
            retired.push_back(volume);
        }
    }
    return retired;
}

}  // namespace dnvme::daemon
