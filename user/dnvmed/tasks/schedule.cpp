// SPDX-License-Identifier: Apache-2.0
#include "tasks/schedule.h"

#include <algorithm>

#include "model/flatten.h"
#include "model/leg_sets.h"
#include "model/topology.h"
#include "model/transfers.h"
#include "operations/snapshot/flatten.h"
#include "scrub/findings.h"
#include "transfer/transfer_steps.h"

namespace dnvme::daemon {

Schedule schedule_of(const store::Loaded& records, const std::string& node,
                     const std::set<std::string>& transfers, std::int64_t now_unix_ms) {
    using std::chrono::seconds;
    const model::Cluster& cluster = records.cluster;
    Schedule schedule;
    const auto is_due = [&](seconds wait) {
        schedule.next = std::min(schedule.next.value_or(std::chrono::minutes(1)), wait);
        return wait == seconds(0);
    };
    std::optional<model::Topology> topology;
    const auto is_own = [&](const v1::Volume& volume) {
        return !volume.deleting() &&
               (topology ? *topology : topology.emplace(cluster)).node_of(volume) == node;
    };
    for (const auto& [name, volume] : cluster.volumes) {
        const std::string& uuid = volume.uuid();
        if (const auto wait = scrub::time_until_due(volume.scrub(), now_unix_ms / 1000);
            wait && model::is_base(volume) && is_own(volume) && is_due(*wait)) {
            schedule.due["scrub " + uuid] = {.plan =
                                                 [=](const Context& now) {
                                                     return start_scheduled_scrub(now, uuid,
                                                                                  now_unix_ms);
                                                 },
                                             .scope = {.names = {uuid}}};
        }
        if (volume.has_flatten() &&
            (!volume.flatten().has_attempt() || model::awaits_destination(volume)) &&
            is_own(volume) &&
            is_due(seconds(model::is_attempt_due(cluster, volume, now_unix_ms / 1000) ||
                                   model::is_destination_overdue(volume, now_unix_ms / 1000)
                               ? 0
                               : 1))) {
            schedule.due["flatten " + uuid] = {
                .plan = [=](const Context& now) { return retry_flatten(now, uuid); },
                .scope = {.names = {uuid}, .places = true}};
        }
    }
    for (const std::string& name : transfers_of(cluster, node)) {
        const std::string served_by = model::node_of_transfer(name);
        if (!transfers.contains(name) &&
            (served_by == node || !records.statuses.online.contains(served_by))) {
            schedule.due[name] = {
                .plan = [=](const Context& now) { return end_transfer(now, name); }};
        }
    }
    return schedule;
}

}  // namespace dnvme::daemon
