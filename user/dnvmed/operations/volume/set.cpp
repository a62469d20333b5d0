// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/util/message_differencer.h>

#include "ha/switchover.h"
#include "model/checksums.h"
#include "model/controller_nodes.h"
#include "model/controllers.h"
#include "model/feature_level.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/labels.h"
#include "operations/tls.h"
#include "operations/volume/controllers.h"
#include "operations/volume/standbys.h"
#include "operations/volume/volumes.h"
#include "rebalance/conversion.h"

namespace dnvme::daemon {

namespace {

/// Sets the preferred owner to the first controller in the preferred site. The leader then fails
/// back to it (ha/owner_choice.h).
void request_failback(const model::Topology& topology, v1::Volume& volume) {
    if (topology.is_preferred(volume, topology.node_of(volume))) {
        volume.clear_preferred_owner();
        return;
    }
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        if (topology.is_preferred(volume, topology.node_of(volume, number))) {
            volume.set_preferred_owner(number);
            return;
        }
    }
}

/// Whether the request changes settings that leg volumes store in their own records.
bool is_for_legs(const v1::SetVolumeRequest& request) {
    return request.has_preferred_site() || request.has_rebuild_bytes_per_s() ||
           request.add_checksums();
}

Status set_leg_options(const v1::SetVolumeRequest& request, v1::Volume& volume) {
    if (request.add_checksums() && !model::is_multi_active(volume)) {
        if (!model::has_checksums(volume) && volume.scrub().has_current()) {
            return fail(Code::conflict,
                        fmt::format("a scrub of the volume is running: wait for it, or run "
                                    "'dnvmectl volume scrub {} --cancel'",
                                    request.name()));
        }
        begin_conversion(volume);
    }
    return request.has_rebuild_bytes_per_s() && !model::is_multi_active(volume)
               ? model::set_rebuild_rate(volume, request.rebuild_bytes_per_s())
               : Status();
}

/// The legs keep their owners. The preferred site affects them only when the sites are partitioned.
Status change_legs(const model::Cluster& cluster, const v1::SetVolumeRequest& request,
                   const v1::Volume& volume, Intent& intent) {
    const model::Topology topology(cluster);
    for (const v1::Volume* before : model::legs_of(cluster, volume)) {
        v1::Volume leg = *before;
        Status possible = set_leg_options(request, leg);
        if (possible && request.has_preferred_site()) {
            leg.mutable_placement()->set_preferred_site(request.preferred_site());
            possible = model::check_controller_in_preferred(topology, leg);
        }
        if (!possible) {
            return possible;
        }
        intent.edits.emplace_back(std::move(leg));
    }
    return {};
}

Status prefer(const model::Cluster& cluster, const std::string& site, v1::Volume& volume) {
    const model::Topology topology(cluster);
    // Removing the site preference cancels a failback that only the preference required.
    if (site.empty() && volume.has_preferred_owner() &&
        topology.is_preferred(volume, topology.node_of(volume, volume.preferred_owner()))) {
        volume.clear_preferred_owner();
    }
    volume.mutable_placement()->set_preferred_site(site);
    if (site.empty() || model::is_active_active(volume)) {
        return {};
    }
    return model::check_controller_in_preferred(topology, volume).map([&] {
        request_failback(topology, volume);
    });
}

Status check(const v1::SetVolumeRequest& request, const v1::Volume& volume) {
    if (!request.has_standbys() && !request.standby_nodes().empty()) {
        return fail(Code::invalid, "standby nodes were named: also specify the number of standbys");
    }
    if (request.has_standbys() && request.has_controllers()) {
        return fail(Code::invalid, "change standbys and controllers in separate commands");
    }
    if (request.has_standbys() && is_for_legs(request) && model::is_multi_active(volume)) {
        return fail(Code::invalid,
                    "change the standbys of legs and their other settings in separate commands");
    }
    if (request.has_tls() && model::is_multi_active(volume) &&
        (request.has_standbys() || request.has_controllers() || is_for_legs(request))) {
        return fail(Code::invalid, "change TLS and the other settings in separate commands");
    }
    if (!request.has_standbys() && !request.has_controllers() && !is_for_legs(request) &&
        !request.has_tls() && request.labels().empty() && request.remove().empty()) {
        return fail(Code::invalid,
                    "nothing to change: specify a number of standbys or of controllers, a site, a "
                    "rebuild rate, checksums, TLS, or labels to set or to remove");
    }
    return {};
}

Status change(const model::Cluster& cluster, const v1::SetVolumeRequest& request,
              v1::Volume& volume, Intent& intent) {
    Status done = set_leg_options(request, volume);
    if (done && request.has_preferred_site()) {
        done = prefer(cluster, request.preferred_site(), volume);
    }
    if (done && is_for_legs(request)) {
        done = change_legs(cluster, request, volume, intent);
    }
    if (done && request.has_tls()) {
        done = set_tls(cluster, request.tls(), volume, intent);
    }
    return done.and_then([&] {
        return change_labels(*volume.mutable_labels(), fmt::format("volume '{}'", volume.name()),
                             request.labels(), request.remove());
    });
}

/// The nodes not to wait for. A first remote standby is added even if the owner is offline, because
/// it is the only way to recover a volume whose owner does not return.
std::set<std::string> not_awaited(const Context& context, const v1::Volume& before,
                                  const v1::Volume& after) {
    const bool gains_lease = !model::has_lease(before) && model::has_lease(after);
    return gains_lease ? offline_nodes(context) : bystanders(context, after);
}

/// Returns an attached volume that has a leg on the leg set of @p leg, or null.
const v1::Volume* attached_on(const model::Cluster& cluster, const v1::Volume& leg) {
    for (const v1::Volume* one : model::volumes_on(cluster, model::leg_set_of(leg))) {
        const auto whole = cluster.volumes.find(model::name_of_whole(*one));
        if (whole != cluster.volumes.end() && !whole->second.hosts().empty()) {
            return &whole->second;
        }
    }
    return nullptr;
}

/// In a multi-active volume the standbys belong to the legs, as they do at creation.
Status set_standbys_of_legs(const Context& context, const v1::Volume& volume,
                            const v1::SetVolumeRequest& request, Intent& intent) {
    if (!request.standby_nodes().empty()) {
        return fail(Code::invalid,
                    "nodes cannot be named for the standbys of several active controllers");
    }
    if (auto rests = check_at_rest(volume); !rests) {
        return rests;
    }
    const model::Topology topology(context.cluster);
    model::Cluster cluster = context.cluster;  // each leg sees the changes to the previous ones
    const Context later{cluster, context.disks, context.heads, context.node, context.statuses};
    for (const v1::Volume* before : model::legs_of(context.cluster, volume)) {
        const v1::Volume* attached = attached_on(context.cluster, *before);
        if (request.standbys() == 0 && !before->standbys().empty() && attached != nullptr) {
            return fail(
                Code::precondition,
                fmt::format("the legs of volume '{}' must keep a standby while it is attached: "
                            "otherwise hosts would lose several controllers at once",
                            attached->name()));
        }
        v1::Volume leg = *before;
        const auto notes = change_standbys(later, leg, request.standbys(), {});
        if (!notes) {
            return pass(notes.error());
        }
        if (!model::has_lease(*before) && model::has_lease(leg) &&
            context.statuses.online.contains(topology.node_of(*before)) &&
            !can_be_followed(topology, context.statuses, *before)) {
            return fail(Code::precondition,
                        fmt::format("a node that serves volume '{}' is offline, and could not "
                                    "resume I/O to a fenced leg: start its daemon first",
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
    if (model::is_multi_active(volume)) {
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

/// Names the other volumes on the leg sets that @p intent changes.
void note_shared(const model::Cluster& cluster, const v1::Volume& volume, Intent& intent) {
    std::set<std::string> names;
    for (const Edit& edit : intent.edits) {
        const auto* changed = std::get_if<v1::Volume>(&edit);
        if (changed == nullptr) {
            continue;
        }
        for (const v1::Volume* other : model::volumes_on(cluster, model::leg_set_of(*changed))) {
            if (!google::protobuf::util::MessageDifferencer::Equals(
                    model::split_leg_set(*other), model::split_leg_set(*changed))) {
                names.insert(model::name_of_whole(*other));
            }
        }
    }
    std::erase_if(names, [&](const std::string& name) {
        const auto whole = cluster.volumes.find(name);
        return name == volume.name() || whole == cluster.volumes.end() ||
               whole->second.has_transfer() || whole->second.has_retained();
    });
    if (!names.empty()) {
        intent.warnings.push_back(
            fmt::format("the change also applies to the volumes that share the pools of '{}': {}",
                        volume.name(), fmt::join(names, ", ")));
    }
}

}  // namespace

Result<Intent> set_volume(const Context& context, const v1::SetVolumeRequest& request) {
    auto volume = find_own_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    if (volume->has_attached_snapshot()) {
        return fail(Code::invalid,
                    fmt::format("'{}' is a snapshot: name a volume", volume->name()));
    }
    if (auto sound = check(request, *volume); !sound) {
        return pass(sound.error());
    }
    if (request.add_checksums() &&
        model::feature_level(context.cluster.self) < model::kChecksumLevel) {
        return fail(Code::precondition,
                    fmt::format("checksums need feature level {}: upgrade all nodes first",
                                model::kChecksumLevel));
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
    if (request.add_checksums()) {
        const bool has_work = std::ranges::any_of(intent.edits, [](const Edit& edit) {
            const auto* leg = std::get_if<v1::Volume>(&edit);
            return leg != nullptr && model::awaits_checksums(*leg);
        });
        intent.notes.emplace_back(has_work || model::awaits_checksums(*volume)
                                      ? "the members are copied in the background if there is "
                                        "space: see 'dnvmectl job list'"
                                      : "the volume has checksums already");
    }
    intent.what = fmt::format("change volume '{}'", volume->name());
    intent.edits.emplace_back(*volume);
    note_shared(context.cluster, *volume, intent);
    return intent;
}

}  // namespace dnvme::daemon
