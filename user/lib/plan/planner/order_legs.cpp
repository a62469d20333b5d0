// SPDX-License-Identifier: Apache-2.0
// The phases of a plan that change the devices of legs. The layers supply most of the steps.
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/migration.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/planner/orderer.h"
#include "plan/policy/preallocation.h"
#include "plan/state/references.h"

namespace dnvme::plan {

LegSpec Orderer::spec_of(const v1::Volume& volume, const v1::Leg& leg) const {
    return {.volume = volume,
            .leg = leg,
            .confirm_reads = desired_.confirm_reads,
            .is_unformatted = model::is_base(volume) && is_unformatted(leg),
            .is_pending = volume.has_pending_thin() && desired_.built.contains(volume.uuid())};
}

/// Precedes every step that waits for I/O, which could otherwise wait for a stale member.
void Orderer::drop_members() {
    for (const v1::Volume* volume : model::bottom_up(cluster_)) {
        std::vector<LegSpec> legs;
        for (const v1::Leg& leg : volume->legs())
            legs.push_back(spec_of(*volume, leg));
        plan::drop_members(devices_, legs);
    }
}

/// Retries held I/O. This also precedes every step that waits for I/O.
void Orderer::release() {
    for (const auto& [name, volume] : model::base_volumes(cluster_)) {
        if (decisions_.release.contains(volume.origin().uuid()))
            release(origin_gate_uuid(volume));
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                // The I/O held for a leg volume is failed instead if its gate is removed.
                const bool is_removed = model::is_multi_active(volume) &&
                                        diff_.remove_dm.contains(kRdataKind.dm_uuid(member.uuid()));
                if (!decisions_.release.contains(member.uuid()) || is_removed)
                    continue;
                if (!model::is_multi_active(volume))
                    follow_disk(volume, leg, member);
                for (const std::string& gate : member_gates(member))
                    release(gate);
            }
        }
    }
}

/// Reloads the gate of a member, or the device below it, if a disk has returned under another
/// device number. This includes a gate that the plan removes, because a releasing owner must drain
/// through it first. The gate keeps its epoch and its size.
///
/// Invariant 1: a reload would reopen a fenced gate. A gate is therefore skipped if it awaits a
/// fence or has the epoch of a previous owner.
void Orderer::follow_disk(const v1::Volume& volume, const v1::Leg& leg,
                          const v1::LogicalDisk& member) {
    const std::string uuid = kGateKind.dm_uuid(member.uuid());
    const auto there = actual_.dm.find(uuid);
    if (there == actual_.dm.end() || desired_.fence.contains(uuid) || !has_legs(there->second) ||
        !there->second.table[0].params.starts_with(std::to_string(leg.epoch()) + " "))
        return;
    const DmDevice* lowest = &there->second;
    for (auto below = dm_devices_below(*lowest);
         !below.empty() && actual_.dm.contains(*below.begin()); below = dm_devices_below(*lowest))
        lowest = &actual_.dm.at(*below.begin());
    const DmDevice& old = *lowest;
    // A member that does not use the further slices yet is within the first one.
    v1::LogicalDisk mapped = member;
    if (!is_kind(old.uuid, kSlicesKind))
        mapped.clear_further_slices();
    DmDevice device = cut_to(
        disk_devices({.volume = volume, .leg = leg, .drain_ms = desired_.drain_ms}, mapped).front(),
        old.sectors());
    // The size of a sparse member is in its parameters.
    if (member_space(device) && device.uuid == old.uuid) {
        const std::string& params = old.table[0].params;
        device.table[0].params =
            disk_reference(member.disk_uuid()) + params.substr(params.find(' '));
    }
    if (device.uuid != old.uuid || disk_extents(device) == disk_extents(old))
        return;
    add(ReloadDm{.device = device});
    if (diff_.reload_dm.contains(old.uuid) && device == diff_.wanted.dm.at(old.uuid))
        devices_.moved.insert(old.uuid);
}

/// The I/O goes to the member's current device. A gate that gets a new table retries by itself.
void Orderer::release(const std::string& gate) {
    const auto there = actual_.dm.find(gate);
    if (there == actual_.dm.end() || diff_.reload_dm.contains(gate))
        return;
    if (there->second.leg == DNVME_STATE_HELD || there->second.leg == DNVME_STATE_DEAD) {
        add(ReleaseMember{.uuid = gate});
        devices_.decided.insert(gate);
    }
}

/// A frontend moves to the side that remains, and retries the I/O that it holds. The gates that
/// held I/O on the other side have been failed.
void Orderer::leave_copies() {
    for (const std::string& uuid : diff_.reload_dm) {
        if (is_kind(uuid, kFrontendKind) &&
            leaves_copy(actual_.dm.at(uuid), diff_.wanted.dm.at(uuid))) {
            add(ReloadDm{.device = diff_.wanted.dm.at(uuid)});
            devices_.moved.insert(uuid);
        }
    }
}

void Orderer::build() {
    find_waiting_ports();
    for (const v1::Volume* volume : model::bottom_up(cluster_)) {
        if (!desired_.connecting.contains(volume->uuid()))
            build(*volume);
    }
}

void Orderer::build(const v1::Volume& volume) {
    for (const v1::Leg& leg : volume.legs())
        build_leg(devices_, spec_of(volume, leg));
    if (model::is_base(volume) && std::ranges::any_of(volume.legs(), [this](const v1::Leg& leg) {
            return is_unformatted(leg);
        }))
        add(MarkFormatted{
            .volume_uuid = volume.uuid(), .volume = volume.name(), .epoch = volume.epoch()});
    for (const std::string& uuid : copy_parts(volume))
        devices_.build(uuid);
    for (const std::string& frontend : frontend_parts(volume)) {
        devices_.build(frontend);
        if (volume.has_owner_change())
            open_early(frontend);
    }
    if (volume.has_migration())
        devices_.build(kGateKind.dm_uuid(model::link_to_export(volume.migration())));
    finish_thins(volume);
}

/// A frontend that gets a table in this plan raises an event, which causes another run.
void Orderer::preallocate() {
    for (const auto& [uuid, device] : actual_.dm) {
        if (device.preallocation.empty() || diff_.reload_dm.contains(uuid) ||
            diff_.remove_dm.contains(uuid))
            continue;
        for (Preallocate& step : preallocation_steps(actual_, device))
            add(std::move(step));
    }
}

void Orderer::start_copies() {
    for (const StartCopy& start : desired_.copies) {
        if (!diff_.remove_dm.contains(start.uuid))
            add(start);
    }
}

}  // namespace dnvme::plan
