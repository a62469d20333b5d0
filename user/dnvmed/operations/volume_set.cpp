// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "model/controller_nodes.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/spread.h"
#include "operations/afterwards.h"
#include "operations/controllers.h"
#include "operations/labels.h"
#include "operations/standbys.h"
#include "operations/volumes.h"
#include "planned_move.h"

namespace dnvme::daemon {

namespace {

/// As if the first controller there had lost the volume: the leader will take it back
/// (owner_choice.h).
void send_home(const model::Places& places, v1::Volume& volume) {
    if (places.is_preferred(volume, places.node_of(volume))) {
        volume.clear_home();
        return;
    }
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        if (places.is_preferred(volume, places.node_of(volume, number))) {
            volume.set_home(number);
            return;
        }
    }
}

/// Legs that are volumes have their own record of it.
bool is_for_legs(const v1::SetVolumeRequest& request) {
    return request.has_preferred_site() || request.has_rebuild_bytes_per_s();
}

Status set_rate(const v1::SetVolumeRequest& request, v1::Volume& volume) {
    return request.has_rebuild_bytes_per_s() && !model::is_spread(volume)
               ? model::set_rebuild_rate(volume, request.rebuild_bytes_per_s())
               : Status();
}

/// They stay where they are, until the sites do not reach each other.
Status change_legs(const model::Cluster& cluster, const v1::SetVolumeRequest& request,
                   const v1::Volume& volume, Intent& intent) {
    const model::Places places(cluster);
    for (const v1::Volume* before : model::legs_of(cluster, volume)) {
        v1::Volume leg = *before;
        Status possible = set_rate(request, leg);
        if (possible && request.has_preferred_site()) {
            leg.mutable_placement()->set_preferred_site(request.preferred_site());
            possible = model::check_controller_in_preferred(places, leg);
        }
        if (!possible) {
            return possible;
        }
        intent.edits.emplace_back(std::move(leg));
    }
    return {};
}

Status prefer(const model::Cluster& cluster, const std::string& site, v1::Volume& volume) {
    const model::Places places(cluster);
    // It stays where it is, and does not go where only the preference wanted it.
    if (site.empty() && volume.has_home() &&
        places.is_preferred(volume, places.node_of(volume, volume.home()))) {
        volume.clear_home();
    }
    volume.mutable_placement()->set_preferred_site(site);
    if (site.empty() || model::is_active_active(volume)) {
        return {};
    }
    return model::check_controller_in_preferred(places, volume).map([&] {
        send_home(places, volume);
    });
}

Status check(const v1::SetVolumeRequest& request, const v1::Volume& volume) {
    if (!request.has_standbys() && !request.standby_nodes().empty()) {
        return fail(Code::invalid, "nodes are named for standbys: say how many it is to have");
    }
    if (request.has_standbys() && request.has_controllers()) {
        return fail(Code::invalid, "change standbys and controllers one after the other");
    }
    if (request.has_standbys() && is_for_legs(request) && model::is_spread(volume)) {
        return fail(Code::invalid,
                    "change the standbys of legs and their site or rate one after the other");
    }
    if (!request.has_standbys() && !request.has_controllers() && !is_for_legs(request) &&
        request.labels().empty() && request.remove().empty()) {
        return fail(Code::invalid,
                    "nothing to change: give a number of standbys or of controllers, a site, a "
                    "rebuild rate, or labels to set or to remove");
    }
    return {};
}

Status change(const model::Cluster& cluster, const v1::SetVolumeRequest& request,
              v1::Volume& volume, Intent& intent) {
    Status done = set_rate(request, volume);
    if (done && request.has_preferred_site()) {
        done = prefer(cluster, request.preferred_site(), volume);
    }
    if (done && is_for_legs(request)) {
        done = change_legs(cluster, request, volume, intent);
    }
    return done.and_then([&] {
        return change_labels(*volume.mutable_labels(), fmt::format("volume '{}'", volume.name()),
                             request.labels(), request.remove());
    });
}

/// Standbys are the only way out for a volume whose owner does not come back.
std::set<std::string> not_awaited(const Context& context, const v1::Volume& before,
                                  const v1::Volume& after) {
    const bool gains_lease = !model::has_lease(before) && model::has_lease(after);
    return gains_lease ? offline_nodes(context) : bystanders(context, after);
}

/// Of a volume with several active controllers it is the legs that have them, as when it is made.
Status set_standbys_of_legs(const Context& context, const v1::Volume& volume,
                            const v1::SetVolumeRequest& request, Intent& intent) {
    if (!request.standby_nodes().empty()) {
        return fail(Code::invalid,
                    "nodes cannot be named for the standbys of several active controllers");
    }
    if (auto rests = check_at_rest(volume); !rests) {
        return rests;
    }
    const model::Places places(context.cluster);
    model::Cluster cluster = context.cluster;  // each leg finds those before it as they will be
    const Context later{cluster, context.disks, context.heads, context.node, context.statuses};
    for (const v1::Volume* before : model::legs_of(context.cluster, volume)) {
        if (request.standbys() == 0 && !before->standbys().empty() && !volume.hosts().empty()) {
            return fail(Code::precondition,
                        fmt::format("the legs of volume '{}' keep a standby while it is attached: "
                                    "hosts would be cut off from several controllers at once",
                                    volume.name()));
        }
        v1::Volume leg = *before;
        const auto notes = change_standbys(later, leg, request.standbys(), {});
        if (!notes) {
            return pass(notes.error());
        }
        if (!model::has_lease(*before) && model::has_lease(leg) &&
            context.statuses.online.contains(places.node_of(*before)) &&
            !can_be_followed(places, context.statuses, *before)) {
            return fail(
                Code::precondition,
                fmt::format("a node that serves volume '{}' is offline, and would not go on "
                            "with a leg that is fenced: start its daemon first",
                            volume.name()));
        }
        const std::set<std::string> idle = not_awaited(context, *before, leg);
        std::erase_if(intent.without, [&](const auto& node) { return !idle.contains(node); });
        intent.notes.insert(intent.notes.end(), notes->begin(), notes->end());
        intent.owners.push_back(leg.uuid());
        intent.edits.emplace_back(cluster.volumes[leg.name()] = leg);
    }
    return {};
}

Status set_standbys(const Context& context, v1::Volume& volume, const v1::SetVolumeRequest& request,
                    Intent& intent) {
    if (model::is_spread(volume)) {
        intent.without = offline_nodes(context);
        return set_standbys_of_legs(context, volume, request, intent);
    }
    const v1::Volume before = volume;
    auto notes = change_standbys(context, volume, request.standbys(),
                                 {request.standby_nodes().begin(), request.standby_nodes().end()});
    if (!notes) {
        return pass(notes.error());
    }
    intent.notes = std::move(*notes);
    intent.owners = {volume.uuid()};
    intent.without = not_awaited(context, before, volume);
    return {};
}

Status set_numbers(const Context& context, v1::Volume& volume, const v1::SetVolumeRequest& request,
                   Intent& intent) {
    if (request.has_controllers()) {
        return set_controllers(context, volume, request.controllers(), intent);
    }
    return request.has_standbys() ? set_standbys(context, volume, request, intent) : Status();
}

}  // namespace

Result<Intent> set_volume(const Context& context, const v1::SetVolumeRequest& request) {
    auto volume = find_own_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    if (auto sound = check(request, *volume); !sound) {
        return pass(sound.error());
    }
    Intent intent;
    intent.without = bystanders(context, *volume);
    intent.finish = show(*volume);
    if (auto set = set_numbers(context, *volume, request, intent); !set) {
        return pass(set.error());
    }
    if (auto possible = change(context.cluster, request, *volume, intent); !possible) {
        return pass(possible.error());
    }
    intent.what = fmt::format("change volume '{}'", volume->name());
    intent.edits.emplace_back(*volume);
    return intent;
}

}  // namespace dnvme::daemon
