// SPDX-License-Identifier: Apache-2.0
// Volumes that move to legs of their own. See Documentation/internals/flatten.md.
//
// Each step depends on the records as they were loaded, and takes effect in the next plan. A
// frontend therefore never leaves its copy device before the store says which side remains.
#include <algorithm>
#include <cstring>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/find_uuid.h"
#include "model/flatten.h"
#include "model/origins.h"
#include "model/owner_change.h"
#include "plan/desired/desired_builder.h"
#include "plan/layers/copy/copy.h"

namespace dnvme::plan {

using Step = RecordFlatten::Step;

/// Without its copy device, the volume must not serve until the interruption is in the store. A
/// commit that was sent before a reboot could otherwise succeed after writes to one side only.
bool DesiredBuilder::has_lost_copy(const v1::Volume& volume) const {
    return model::is_mirroring(volume) && find_copy(reach_.actual(), volume) == nullptr;
}

/// Precondition: the legs and the frontend of the volume have been added to `desired_`.
///
/// A copy device that was started before an interruption has missed writes, so it is removed first.
void DesiredBuilder::add_copy(const v1::Volume& volume) {
    if (!volume.flatten().has_attempt())
        return;
    const v1::Volume* destination = model::destination_of(cluster_, volume);
    const DmDevice* copy = find_copy(reach_.actual(), volume);
    const bool may_begin = destination != nullptr && volume.flatten().attempt().epoch() == 0 &&
                           (copy == nullptr || copy->copy.state == DNVME_COPY_IDLE) &&
                           model::has_served(*destination) && !volume.has_pending_thin() &&
                           model::has_served(volume) &&
                           topology().is_served_by(*destination, settings_.node) &&
                           std::ranges::all_of(destination->legs(), &v1::Leg::formatted) &&
                           live_frontend(volume, reach_.actual()) != nullptr &&
                           live_frontend(*destination, reach_.actual()) != nullptr;
    if (!may_begin && !model::is_mirroring(volume))
        return;
    for (DmDevice& device :
         copy_devices(volume, frontend_device(volume, volume.owner(), settings_.drain_ms)))
        add(std::move(device));
    if (model::is_mirroring(volume))
        add(mirroring_frontend(volume, settings_.drain_ms));
}

/// Returns why the copy cannot go on although the destination may be intact. Empty if it can.
std::string DesiredBuilder::why_copy_stops(const v1::Volume& volume,
                                           const v1::Volume& destination) const {
    if (std::string why = model::why_attempt_stops(cluster_, volume, destination); !why.empty())
        return why;
    const DmDevice* copy = find_copy(reach_.actual(), volume);
    const bool is_lost = copy == nullptr || (volume.flatten().attempt().synced() &&
                                             copy->copy.state == DNVME_COPY_IDLE);
    return model::is_mirroring(volume) && is_lost
               ? fmt::format("node {} was restarted", settings_.node)
               : "";
}

/// Returns why the destination, which is on this node, must be deleted. Empty if it can stay. That
/// also ends the wait of all I/O that the destination holds.
std::string DesiredBuilder::why_copy_fails(const v1::Volume& volume,
                                           const v1::Volume& destination) const {
    if (volume.flatten().attempt().epoch() == 0 && !model::is_resumed(volume)) {
        for (const std::string& node : topology().nodes_of(destination)) {
            if (node != settings_.node && reach_.is_offline(node))
                return fmt::format("node {} is offline", node);
        }
        return "";
    }
    const DmDevice* copy = find_copy(reach_.actual(), volume);
    if (copy == nullptr)
        return "";
    if (const auto down = desired_.down.find(destination.uuid()); down != desired_.down.end())
        return "the new legs are down: the copy " + down->second;
    if (!model::is_mirroring(volume))
        return "";
    if (copy->copy.state == DNVME_COPY_FAILED)
        return fmt::format("I/O has failed: {}", std::strerror(std::abs(copy->copy.sys_errno)));
    const DmDevice* frontend = live_frontend(volume, reach_.actual());
    return frontend != nullptr && frontend->leg == DNVME_STATE_HELD ? "I/O has failed" : "";
}

/// The next step of an attempt that can continue. New arrays must first have their redundancy.
std::optional<Step> DesiredBuilder::next_copy_step(const v1::Volume& volume,
                                                   const v1::Volume& destination) {
    const DmDevice* copy = find_copy(reach_.actual(), volume);
    const DmDevice* frontend = live_frontend(volume, reach_.actual());
    if (copy == nullptr || frontend == nullptr || !desired_.kernel.dm.contains(copy->uuid))
        return std::nullopt;
    if (!model::is_mirroring(volume))
        return Step::begin;
    const bool is_resyncing = std::ranges::any_of(destination.legs(), [this](const v1::Leg& leg) {
        const RaidHealth* raid = reach_.raid(leg);
        return raid != nullptr && (!raid->idle || raid->synced_sectors < raid->total_sectors);
    });
    // After a crash the members of an array may differ, and a comparison would read only one.
    const bool compares = model::is_resumed(volume);
    if (copy->copy.state == DNVME_COPY_IDLE && stands_on_copy(*frontend) && !frontend->is_busy &&
        !(compares && is_resyncing))
        desired_.copies.push_back(
            {.uuid = copy->uuid, .how = compares ? DNVME_COPY_START_COMPARE : ""});
    if (copy->copy.state != DNVME_COPY_SYNCED || is_resyncing)
        return std::nullopt;
    if (!volume.flatten().attempt().synced())
        return Step::synced;
    const auto is_switchable = [this](const v1::Volume* part) {
        return model::why_not_switchable(cluster_, *part).empty();
    };
    return std::ranges::all_of(model::sibling_parts(cluster_, volume), is_switchable)
               ? std::optional(Step::commit)
               : std::nullopt;
}

void DesiredBuilder::start_move(const v1::Leg& leg, const v1::LogicalDisk& member) {
    const DmDevice* copy = find_copy_to(reach_.actual(), member.successor());
    if (copy != nullptr && copy->copy.state == DNVME_COPY_IDLE && reach_.is_mirrored(leg, member))
        desired_.copies.push_back(
            {.uuid = copy->uuid,
             .how = leg.has_sparse() ? DNVME_COPY_START_ALLOCATED : DNVME_COPY_START_OVERWRITE});
}

/// Also while the volume is down, because held reads may wait for a device that has returned. An
/// origin is only read, so it needs no fence.
void DesiredBuilder::add_origin(const v1::Volume& volume) {
    if (!volume.has_origin())
        return;
    const v1::ForeignSource& source = volume.origin().source();
    if (source.device().empty()) {
        need({model::initiator_module});
        desired_.kernel.connections[source.subsystem_nqn()] =
            foreign_connection(source, desired_.node_nqn);
    }
    if (const auto path = reach_.actual().origins.find(volume.origin().uuid());
        path != reach_.actual().origins.end())
        add(origin_gate(volume, path->second));
}

/// Returns the text that follows "waits for". Empty if the volume has no origin, or can read it.
std::string DesiredBuilder::why_no_origin(const v1::Volume& volume) const {
    if (!volume.has_origin())
        return "";
    const std::string origin = "its source, " + model::describe(volume.origin());
    if (!reach_.has_origin(volume))
        return origin + ", which is missing or has another size or identity";
    return reach_.holds_origin(volume) ? "a successful read of " + origin : "";
}

/// Runs after all volumes were built.
void DesiredBuilder::advance_copies() {
    for (const auto& [name, destination] : cluster_.volumes) {
        const v1::Volume* volume =
            destination.has_copy_of()
                ? model::find_uuid(cluster_.volumes, destination.copy_of().volume_uuid())
                : nullptr;
        if (volume == nullptr)
            continue;
        const auto record = [&, &uuid = destination.uuid()](Step step, std::string reason) {
            desired_.flattening.push_back({.step = step,
                                           .destination_uuid = uuid,
                                           .epoch = volume->epoch(),
                                           .volume = volume->name(),
                                           .reason = std::move(reason)});
        };
        const std::string node = topology().node_of(destination);
        const bool is_here = node == settings_.node;
        const bool is_resumable = model::is_resumable(cluster_, *volume, destination);
        if (!is_here && !is_resumable) {
            if (topology().has_legs_on(*volume, settings_.node) &&
                (reach_.is_offline(node) || !cluster_.nodes.contains(node)))
                record(Step::discard, fmt::format("node {} was lost", node));
            continue;
        }
        if (destination.deleting())
            continue;
        const std::string stop = why_copy_stops(*volume, destination);
        const std::string failure = is_here ? why_copy_fails(*volume, destination) : "";
        if (!stop.empty() && !is_resumable) {
            record(Step::abandon, stop);
        } else if (!failure.empty()) {
            record(Step::abandon, failure);
        } else if (stop.empty()) {
            if (const auto step = is_here ? next_copy_step(*volume, destination) : std::nullopt)
                record(*step, "");
        } else if (topology().node_of(*volume) == settings_.node && model::has_served(*volume) &&
                   !model::must_release(destination, settings_.node)) {
            record(Step::resume, stop);
        }
    }
}

}  // namespace dnvme::plan
