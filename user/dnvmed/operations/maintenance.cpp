// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "departure.h"
#include "drain.h"
#include "elsewhere.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"
#include "operations/afterwards.h"
#include "plan/new_member.h"

namespace dnvme::daemon {

namespace {

const char* leave_words(const v1::Node& node) {
    return node.leave().kind() == v1::Leave::DRAIN ? "is being drained" : "is in maintenance";
}

Status check_change(const v1::Node& node, bool on) {
    if (node.leave().kind() == v1::Leave::DRAIN) {
        return fail(Code::precondition,
                    fmt::format("node '{}' {}: 'dnvmectl node drain {} --cancel' ends that",
                                node.name(), leave_words(node), node.name()));
    }
    const bool is_on = node.leave().kind() == v1::Leave::MAINTENANCE;
    if (is_on == on) {
        return fail(on ? Code::exists : Code::precondition,
                    fmt::format("node '{}' is {}in maintenance{}", node.name(), on ? "" : "not ",
                                on ? " already" : ""));
    }
    return {};
}

/// All of them at once: nobody wants to hear of the next one when the first is mended.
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
    return fail(Code::precondition, fmt::format("{}: mend that first, or accept it with --force",
                                                fmt::join(cut_off, "; ")));
}

/// Whether it is one of several fronts, which the leader is going to shut.
bool will_be_shut(const Context& context, const Prospect& prospect, const std::string& node) {
    const v1::Volume& volume = context.cluster.volumes.at(prospect.volume);
    return !prospect.is_cut_off && model::is_active_active(volume) &&
           model::Places(context.cluster).node_of(volume) == node &&
           context.statuses.online.contains(node);
}

/// Whether another node serves it, and says so.
bool has_left(const Observation& seen, const v1::Volume& volume, const std::string& node) {
    if (model::is_active_active(volume)) {
        return model::is_shut_off(volume);
    }
    const v1::Health health = volume_state(seen, volume).health;
    return model::Places(seen.cluster).node_of(volume) != node && model::has_served(volume) &&
           (health == v1::HEALTH_OK || health == v1::HEALTH_DEGRADED);
}

/// Shows the node once others serve what it is to give away.
auto show_left(const v1::Node& node, std::vector<std::string> volumes) {
    return [name = node.name(), shown = show(node), volumes = std::move(volumes)](
               const Observation& seen) -> Result<std::optional<v1::Event>> {
        for (const std::string& volume : volumes) {
            const auto record = seen.cluster.volumes.find(volume);
            if (record != seen.cluster.volumes.end() && !has_left(seen, record->second, name)) {
                return fail(Code::conflict, fmt::format("volume '{}' is still on its way to "
                                                        "another node (dnvmed goes on trying)",
                                                        volume));
            }
        }
        return shown(seen);
    };
}

}  // namespace

Status check_takes_new(const model::Cluster& cluster, const std::string& name) {
    const auto node = cluster.nodes.find(name);
    if (node != cluster.nodes.end() && node->second.has_leave()) {
        return fail(Code::precondition, fmt::format("node '{}' {}: nothing new goes there", name,
                                                    leave_words(node->second)));
    }
    return {};
}

/// Only the wish is written here: the leader makes it come true, see departure.h.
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
            if (prospect.successor || will_be_shut(context, prospect, node->name())) {
                moving.push_back(prospect.volume);
            }
        }
        begin_leave(context.cluster, *node, v1::Leave::MAINTENANCE);
    } else {
        node->clear_leave();
    }
    intent.edits = {*node};
    intent.is_awaited = !moving.empty();
    intent.finish = show_left(*node, std::move(moving));
    return intent;
}

}  // namespace dnvme::daemon
