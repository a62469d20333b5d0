// SPDX-License-Identifier: Apache-2.0
#include "operations/node/maintenance.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "ha/evacuation.h"
#include "model/controllers.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "rebalance/drain.h"
#include "scheduler/new_member.h"
#include "status/remote_status.h"

namespace dnvme::daemon {

namespace {

const char* evacuation_words(const v1::Node& node) {
    return node.evacuation().kind() == v1::Evacuation::DRAIN ? "is being drained"
                                                             : "is in maintenance";
}

Status check_change(const v1::Node& node, bool on) {
    if (node.evacuation().kind() == v1::Evacuation::DRAIN) {
        return fail(
            Code::precondition,
            fmt::format("node '{}' {}: cancel the drain with 'dnvmectl node drain {} --cancel'",
                        node.name(), evacuation_words(node), node.name()));
    }
    const bool is_on = node.evacuation().kind() == v1::Evacuation::MAINTENANCE;
    if (is_on == on) {
        return fail(on ? Code::exists : Code::precondition,
                    fmt::format("node '{}' is {}in maintenance{}", node.name(), on ? "" : "not ",
                                on ? " already" : ""));
    }
    return {};
}

/// Reports all affected volumes at once, so that the user can fix them together.
Status check_cost(const std::vector<Prospect>& prospects) {
    std::vector<std::string> cut_off;
    for (const Prospect& prospect : prospects) {
        if (prospect.is_cut_off) {
            cut_off.push_back(prospect.words);
        }
    }
    if (cut_off.empty()) {
        return {};
    }
    return fail(Code::precondition, fmt::format("{}: fix that first, or accept it with --force",
                                                fmt::join(cut_off, "; ")));
}

/// Whether the volume is one of several frontends, and the leader is going to fence it.
bool will_be_fenced(const Context& context, const Prospect& prospect, const std::string& node) {
    const v1::Volume& volume = context.cluster.volumes.at(prospect.volume);
    return !prospect.is_cut_off && model::is_active_active(volume) &&
           model::Topology(context.cluster).node_of(volume) == node &&
           context.statuses.online.contains(node);
}

/// Whether another node reports that it serves the volume.
bool has_left(const Observation& seen, const v1::Volume& volume, const std::string& node) {
    if (model::is_active_active(volume)) {
        return model::is_fence_complete(volume);
    }
    const v1::Health health = volume_state(seen, volume).health;
    return model::Topology(seen.cluster).node_of(volume) != node && model::has_served(volume) &&
           (health == v1::HEALTH_OK || health == v1::HEALTH_DEGRADED);
}

}  // namespace

std::vector<std::string> volumes_that_leave(const Context& context, const std::string& node) {
    std::vector<std::string> names;
    for (const Prospect& prospect : prospects(context.cluster, context.statuses, node)) {
        if (prospect.successor || will_be_fenced(context, prospect, node)) {
            names.push_back(prospect.volume);
        }
    }
    return names;
}

decltype(Intent::finish) show_left(const v1::Node& node, std::vector<std::string> volumes) {
    return [name = node.name(), shown = show(node), volumes = std::move(volumes)](
               const Observation& seen) -> Result<std::optional<v1::Event>> {
        for (const std::string& volume : volumes) {
            const auto record = seen.cluster.volumes.find(volume);
            if (record != seen.cluster.volumes.end() && !has_left(seen, record->second, name)) {
                return fail(
                    Code::conflict,
                    fmt::format(
                        "volume '{}' is still moving to another node (dnvmed keeps retrying)",
                        volume));
            }
        }
        return shown(seen);
    };
}

Status check_takes_new(const model::Cluster& cluster, const std::string& name) {
    const auto node = cluster.nodes.find(name);
    if (node != cluster.nodes.end() && node->second.has_evacuation()) {
        return fail(Code::precondition, fmt::format("node '{}' {}: it accepts no new placements",
                                                    name, evacuation_words(node->second)));
    }
    return {};
}

/// Only records the request. The leader executes it; see ha/evacuation.h.
Result<Intent> set_maintenance(const Context& context, const v1::SetMaintenanceRequest& request) {
    auto node = find(context.cluster.nodes, "node", request.name());
    if (!node) {
        return pass(node.error());
    }
    if (auto possible = check_change(*node, request.on()); !possible) {
        return pass(possible.error());
    }
    Intent intent;
    intent.what =
        fmt::format("{} maintenance of node '{}'", request.on() ? "begin" : "end", node->name());
    std::vector<std::string> moving;
    if (request.on()) {
        const auto all = prospects(context.cluster, context.statuses, node->name());
        if (auto cheap = check_cost(all); !cheap && !request.force()) {
            return pass(cheap.error());
        }
        for (const Prospect& prospect : all) {
            intent.notes.push_back(prospect.words);
            if (plan::has_scrub_findings(context.cluster.volumes.at(prospect.volume))) {
                intent.warnings.push_back(
                    fmt::format("a scrub found problems in volume {}, and this node may have the "
                                "only good copy: run 'dnvmectl volume repair' before you stop it",
                                prospect.volume));
            }
        }
        moving = volumes_that_leave(context, node->name());
        begin_evacuation(context.cluster, *node, v1::Evacuation::MAINTENANCE);
    } else {
        node->clear_evacuation();
    }
    intent.edits = {*node};
    intent.starts_jobs = true;
    intent.is_awaited = !moving.empty();
    intent.finish = show_left(*node, std::move(moving));
    return intent;
}

}  // namespace dnvme::daemon
