// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/unix_time.h"
#include "departure.h"
#include "failover.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "model/old_copies.h"
#include "model/parity.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/sense.h"
#include "node_status.h"
#include "operations/afterwards.h"
#include "operations/disk_checks.h"
#include "operations/volumes.h"
#include "standby_choice.h"
#include "stuck_owner.h"

namespace dnvme::daemon {

namespace {

/// Whether the node of the owner is not waited for.
bool is_forced(const v1::ActivateVolumeRequest& request) {
    return request.force() || request.force_stale();
}

/// Without its node nobody tells what the owner has in flight: the members' receipts have to.
Status check_force(const Context& context, const v1::Volume& volume, std::uint32_t controller) {
    const model::Places places(context.cluster);
    const std::string next = places.node_of(volume, controller);
    if (!context.statuses.online.contains(next)) {
        return fail(Code::precondition,
                    fmt::format("node '{}' of controller {} is offline: it cannot take over", next,
                                controller));
    }
    const std::string owner = places.node_of(volume);
    if (context.statuses.online.contains(owner)) {
        return fail(Code::precondition,
                    fmt::format("node '{}', which owns volume '{}', is online: do it without force",
                                owner, volume.name()));
    }
    return {};
}

/// Of a volume as it is to be recorded, after a change that is forced.
Status check_enough(const Context& context, const v1::Volume& volume) {
    const auto missed = nodes_missed(model::Places(context.cluster), context.statuses, volume);
    if (missed.empty()) {
        return {};
    }
    const std::string way_out =
        model::has_parity(volume.redundancy())
            ? "; " + model::how_to_trust_parity(volume, std::to_string(volume.owner()))
            : "";
    return fail(Code::precondition,
                fmt::format("the members of volume '{}' on nodes that are online are not enough "
                            "to go on with: it needs {}{}",
                            volume.name(), fmt::join(missed, ", "), way_out));
}

/// Hosts would wait until the leader has taken the volume away from there.
Status check_fit(const Context& context, const v1::Volume& volume, const std::string& node) {
    const auto why = why_unfit(model::Places(context.cluster), context.statuses, volume, node);
    if (!why || !model::are_apart(volume)) {
        return {};
    }
    return fail(Code::precondition,
                fmt::format("node '{}' could not serve volume '{}' ({}): choose another "
                            "controller, or mend that first",
                            node, volume.name(), *why));
}

/// The same where @p node needs another one, which serves without it for lack of a connection.
Status check_reached(const Context& context, const v1::Volume& volume, const std::string& node) {
    const model::Places places(context.cluster);
    const bool is_top = model::is_spread(volume);
    for (const v1::Volume* part : is_top ? places.legs_of_whole(volume) : std::vector{&volume}) {
        const std::string owner = places.node_of(*part);
        const v1::VolumeStatus* told = find_volume(context.statuses, owner, part->uuid());
        if (told != nullptr && told->health() == v1::HEALTH_DEGRADED &&
            is_apart_from_data(places, context.statuses, *part, node)) {
            return fail(Code::conflict,
                        fmt::format("node '{}' alone has all of '{}', and does not reach node "
                                    "'{}': look at the network between them, and try again",
                                    owner, part->name(), node));
        }
    }
    return {};
}

/// No refusal: hosts that the change before has cut off are back within seconds.
void note_hosts_behind(const Context& context, const v1::Volume& volume, std::uint32_t controller,
                       Intent& intent) {
    const model::Places places(context.cluster);
    if (!check_hosts_follow(places, context.statuses, volume, controller)) {
        intent.notes.push_back(fmt::format(
            "fewer hosts were last seen connected to node {} than to node {}: the others wait "
            "until they are, as by 'dnvmectl host connect --all'",
            places.node_of(volume, controller), places.node_of(volume)));
    }
}

/// One change after the other.
Status check_handover(const Context& context, const v1::Volume& volume,
                      const v1::ActivateVolumeRequest& request) {
    const std::string next = model::Places(context.cluster).node_of(volume, request.controller());
    if (auto stays = check_takes_new(context.cluster, next); !stays && model::are_apart(volume)) {
        return stays;
    }
    if (model::lacks_lease(volume) && !request.force_stale()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' has not served since it got a standby: until it has, "
                                "nothing would stop its owner from answering reads; {}",
                                volume.name(), model::how_to_rescue(volume)));
    }
    if (!model::lacks_lease(volume) && !model::may_hand_over(volume, request.controller())) {
        return fail(Code::precondition,
                    fmt::format("node '{}', from which volume '{}' was taken, has yet to let go of "
                                "it: start its daemon first",
                                next, volume.name()));
    }
    if (!request.force_stale() && model::has_let_go(volume) && !model::outlives_its_owner(volume)) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' would not start on node '{}' before all its members "
                                "are in sync again; {}",
                                volume.name(), next, model::how_to_trust_parity(volume, "N")));
    }
    if (is_forced(request)) {
        return check_force(context, volume, request.controller());
    }
    if (!model::is_handed_over(volume)) {
        return fail(Code::precondition,
                    fmt::format("the last change of the owner of volume '{}' is not done yet: "
                                "'dnvmectl volume show {}' tells what it waits for",
                                volume.name(), volume.name()));
    }
    return check_fit(context, volume, next).and_then([&] {
        return check_reached(context, volume, next);
    });
}

/// Nobody may have its legs: what they hold would never get an answer.
Status check_same_owner(const Context& context, const v1::Volume& volume) {
    const std::string owner = model::Places(context.cluster).node_of(volume);
    const auto status = context.statuses.online.find(owner);
    if (status == context.statuses.online.end()) {
        return fail(Code::precondition,
                    fmt::format("node '{}', which owns volume '{}', is offline: give the volume to "
                                "a controller on a node that is online",
                                owner, volume.name()));
    }
    const v1::VolumeStatus* told = find_volume(status->second, volume.uuid());
    if (told == nullptr) {
        return fail(Code::conflict,
                    fmt::format("node '{}' has not told yet how volume '{}' is: try again", owner,
                                volume.name()));
    }
    if (told->built() || !model::has_let_go(volume)) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' runs on node '{}', or holds there what hosts have "
                                "sent: reboot that node first",
                                volume.name(), owner));
    }
    return {};
}

Status check_new_owner(const v1::Volume& volume, std::uint32_t controller) {
    if (!model::has_controller(volume, controller)) {
        return fail(Code::not_found,
                    fmt::format("volume '{}' has no controller {}: it has {}, counted from 0",
                                volume.name(), controller, volume.standbys_size() + 1));
    }
    if (volume.owner() == controller) {
        return fail(Code::exists, fmt::format("controller {} owns volume '{}' already", controller,
                                              volume.name()));
    }
    return {};
}

/// Tells what each part of the data goes back to.
Result<std::vector<std::string>> take_copies(const model::Places& places,
                                             const std::set<std::string>& disks,
                                             v1::Volume& volume) {
    const auto copies = model::take_old_copies(volume, disks, unix_now());
    if (!copies) {
        return pass(copies.error());
    }
    std::vector<std::string> notes;
    for (const auto& [leg, member] : *copies) {
        notes.push_back(fmt::format(
            "leg {} goes back to what {} had at {}: all that was written since then is lost", leg,
            places.where(member), time_words(member.sync_since_unix_s())));
    }
    if (volume.redundancy() == v1::REDUNDANCY_RAID10) {
        notes.emplace_back(
            "each pair of a raid10 goes back by itself, so that the parts of such a leg do not fit "
            "together: it may not start, and any of its blocks may read back wrong, however old");
    }
    return notes;
}

Result<std::vector<std::string>> tell_gaps(const model::Places& places,
                                           const std::set<std::string>& disks,
                                           const v1::Volume& volume) {
    const auto gaps = model::find_gaps(volume, disks);
    if (!gaps) {
        return pass(gaps.error());
    }
    std::vector<std::string> notes;
    for (const auto& [leg, member] : *gaps) {
        notes.push_back(
            fmt::format("leg {} starts without {}: if writes were under way when it stopped, that "
                        "member's part of their stripes may read back wrong, without an error, "
                        "however long ago it was written",
                        leg, places.where(member)));
    }
    return notes;
}

/// Before the change of owner. Tells what is given up.
Result<std::vector<std::string>> give_up_lost(const Context& context, v1::Volume& volume) {
    const auto disks = present_disks(context);
    if (!disks) {
        return pass(disks.error());
    }
    const model::Places places(context.cluster);
    const auto notes = model::has_parity(volume.redundancy()) ? tell_gaps(places, *disks, volume)
                                                              : take_copies(places, *disks, volume);
    if (!notes) {
        return pass(notes.error(), fmt::format("volume '{}'", volume.name()));
    }
    return *notes;
}

/// Behind it. Returns what the volume starts from.
std::string note_loss(v1::Volume& volume) {
    const bool has_parity = model::has_parity(volume.redundancy());
    if (has_parity) {
        model::trust_parity(volume);
    }
    std::string from = has_parity ? "from parity that may not fit" : "from old copies";
    volume.mutable_handover()->set_reason("started " + from);
    return from;
}

/// The present owner starts anew, from what is left.
Result<Intent> start_anew(const Context& context, v1::Volume volume) {
    const auto before = model::Places(context.cluster).node_of(volume, volume.handover().from());
    // With parity the one before cannot go on alone; with a copy of everything it could.
    if (!model::has_let_go(volume) && model::has_parity(volume.redundancy()) &&
        offline_nodes(context).contains(before)) {
        model::force_handover(volume);
    }
    if (auto stopped = check_same_owner(context, volume); !stopped) {
        return pass(stopped.error());
    }
    auto notes = give_up_lost(context, volume);
    if (!notes) {
        return pass(notes.error());
    }
    model::restart(volume, "", unix_now_ms());
    const std::string from = note_loss(volume);
    Intent intent;
    intent.what = fmt::format("start volume '{}' {}", volume.name(), from);
    intent.notes = std::move(*notes);
    intent.edits = {volume};
    intent.owners = {volume.uuid()};
    intent.without = offline_nodes(context);
    intent.is_awaited = true;
    intent.check_stands = check_keeps_owner(volume);
    intent.finish = show_served(volume);
    return intent;
}

/// Whether a request with force_stale is about data that is missing. Else it is only about an owner
/// that has no lease.
bool means_loss(const Context& context, const v1::Volume& volume) {
    return !model::lacks_lease(volume) || !model::outlives_its_owner(volume) ||
           !nodes_missed(model::Places(context.cluster), context.statuses, volume).empty();
}

/// Before the change of owner: what is given up, and what is risked.
Result<std::vector<std::string>> accept_risks(const Context& context, v1::Volume& volume,
                                              bool loses) {
    const bool had_legs = model::is_handed_over(volume);
    auto notes = loses ? give_up_lost(context, volume) : std::vector<std::string>();
    // Or the owner would be taken for one that never had the legs, and has nothing to let go of.
    if (notes && had_legs && !model::is_handed_over(volume)) {
        return fail(Code::conflict, "an old copy has yet to give its receipt: try again");
    }
    if (notes && model::lacks_lease(volume)) {
        notes->push_back(fmt::format(
            "node {} has no lease: if it still runs, hosts whose reads get there may read old data",
            model::Places(context.cluster).node_of(volume)));
    }
    return notes;
}

Result<Intent> give_to_another(const Context& context, v1::Volume volume,
                               const v1::ActivateVolumeRequest& request) {
    if (request.force_stale() && !model::has_let_go(volume) &&
        volume.handover().from() == request.controller()) {
        return fail(Code::precondition,
                    fmt::format("controller {1} has not let go of volume '{0}' yet: leave it there "
                                "first, by 'dnvmectl volume activate {0} --controller {1} --force'",
                                volume.name(), request.controller()));
    }
    Intent intent;
    const bool loses = request.force_stale() && means_loss(context, volume);
    if (request.force_stale()) {
        auto notes = accept_risks(context, volume, loses);
        if (!notes) {
            return pass(notes.error());
        }
        intent.notes = std::move(*notes);
    }
    if (auto can = check_handover(context, volume, request); !can) {
        return pass(can.error());
    }
    note_hosts_behind(context, volume, request.controller(), intent);
    model::change_owner(volume, request.controller());
    volume.clear_own_moves();  // somebody has looked, and may have been wrong
    if (is_forced(request)) {
        model::force_handover(volume);
        intent.without = offline_nodes(context);
        intent.is_awaited = true;
    } else if (!model::are_apart(volume)) {
        intent.needs = volume.uuid();
    }
    model::record_decision(volume, unix_now_ms());
    if (loses) {
        note_loss(volume);
    } else if (request.force_stale()) {
        volume.mutable_handover()->set_reason("taken from an owner without a lease");
    }
    if (auto enough = is_forced(request) ? check_enough(context, volume) : Status(); !enough) {
        return pass(enough.error());
    }
    intent.what =
        fmt::format("activate controller {} of volume '{}'", volume.owner(), volume.name());
    intent.edits = {volume};
    intent.owners = {volume.uuid()};
    intent.check_stands = check_keeps_owner(volume);
    intent.finish = show_served(volume);
    return intent;
}

/// One of several fronts has no standby: the others serve. As the leader does it for a lost node.
Result<Intent> shut_by_force(const Context& context, v1::Volume front) {
    const std::string node = model::Places(context.cluster).node_of(front);
    if (context.statuses.online.contains(node)) {
        return fail(Code::precondition,
                    fmt::format("node '{0}', where '{1}' serves, is online: 'dnvmectl node "
                                "maintenance {0} on' shuts it there",
                                node, front.name()));
    }
    if (!front.shut() && !is_served_without(context.cluster, context.statuses, front)) {
        return fail(
            Code::precondition,
            fmt::format("no other controller serves the volume of '{}' on a node that stays",
                        front.name()));
    }
    if (!front.shut()) {
        model::shut(front);
    }
    model::force_handover(front);
    model::record_decision(front, unix_now_ms());
    Intent intent;
    intent.what = fmt::format("shut '{}' on node '{}'", front.name(), node);
    intent.edits = {front};
    intent.without = offline_nodes(context);
    intent.is_awaited = true;
    intent.finish = [uuid = front.uuid(), shown = show(front)](
                        const Observation& seen) -> Result<std::optional<v1::Event>> {
        const v1::Volume* now = model::find_uuid(seen.cluster.volumes, uuid);
        if (now != nullptr && now->shut() && !model::is_shut_off(*now)) {
            return fail(Code::conflict,
                        "not all legs have fenced it off yet: those of a node that is gone have "
                        "to go to another, by 'dnvmectl leg failover NAME --force'");
        }
        return shown(seen);
    };
    return intent;
}

Result<std::uint32_t> choose_standby(const Context& context, const v1::Volume& volume) {
    const model::Places places(context.cluster);
    std::vector<std::uint32_t> able;
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        const std::string node = places.node_of(volume, number);
        const bool is_well = !model::are_apart(volume) ||
                             (context.statuses.online.contains(node) && !places.takes_leave(node) &&
                              !why_unfit(places, context.statuses, volume, node));
        if (number != volume.owner() && is_well && model::may_hand_over(volume, number)) {
            able.push_back(number);
        }
    }
    if (const auto chosen = best_standby(places, context.statuses, volume, able)) {
        return *chosen;
    }
    return fail(Code::precondition,
                fmt::format("volume '{0}' has no standby that could take over: see 'dnvmectl "
                            "volume show {0}'",
                            volume.name()));
}

}  // namespace

/// Not taken back when it fails: the old owner may be fenced by then, and only what was begun leads
/// out of that.
Result<Intent> activate_volume(const Context& context, const v1::ActivateVolumeRequest& request) {
    auto volume = find(context.cluster.volumes, "volume", request.volume());
    if (!volume) {
        return pass(volume.error());
    }
    if (auto stays = check_not_deleting("volume", *volume); !stays) {
        return pass(stays.error());
    }
    if (auto sense = model::check_sense(context.cluster, *volume); !sense) {
        return pass(sense.error());
    }
    if (request.force() && model::is_active_active(*volume)) {
        return shut_by_force(context, *volume);
    }
    if (request.any_standby()) {
        return choose_standby(context, *volume).and_then([&](std::uint32_t controller) {
            v1::ActivateVolumeRequest chosen = request;
            chosen.clear_any_standby();
            chosen.set_controller(controller);
            return activate_volume(context, chosen);
        });
    }
    if (request.force_stale() && volume->owner() == request.controller()) {
        return start_anew(context, *volume);
    }
    if (auto possible = check_new_owner(*volume, request.controller()); !possible) {
        return pass(possible.error());
    }
    return give_to_another(context, *volume, request);
}

}  // namespace dnvme::daemon
