// SPDX-License-Identifier: Apache-2.0
// The phases of a plan that change the devices of legs. The layers supply most of the steps.
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "plan/planner/orderer.h"

namespace dnvme::plan {

using model::DmKind;

LegSpec Orderer::spec_of(const v1::Volume& volume, const v1::Leg& leg) const {
    return {.volume = volume,
            .leg = leg,
            .confirm_reads = desired_.confirm_reads,
            .is_unformatted = is_unformatted(leg)};
}

/// Precedes every step that waits for I/O, which could otherwise wait for a stale member.
void Orderer::drop_members() {
    for (const auto& [name, volume] : cluster_.volumes) {
        std::vector<LegSpec> legs;
        for (const v1::Leg& leg : volume.legs())
            legs.push_back(spec_of(volume, leg));
        plan::drop_members(devices_, legs);
    }
}

/// Retries held I/O. This also precedes every step that waits for I/O.
void Orderer::release() {
    for (const auto& [name, volume] : cluster_.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                // The I/O held for a leg volume is failed instead if its gate is removed.
                const bool goes =
                    model::is_multi_active(volume) &&
                    diff_.remove_dm.contains(model::dm_uuid(DmKind::rdata, member.uuid()));
                if (decisions_.release.contains(member.uuid()) && !goes)
                    release(member);
            }
        }
    }
}

/// The I/O goes to the member's current device. A gate that gets a new table retries by itself.
void Orderer::release(const v1::LogicalDisk& member) {
    const std::string below = model::dm_uuid(DmKind::ld, member.uuid());
    devices_.build(below);
    devices_.moved.insert(below);
    for (const std::string& gate : member_gates(member)) {
        const auto there = actual_.dm.find(gate);
        if (there == actual_.dm.end() || diff_.reload_dm.contains(gate))
            continue;
        if (there->second.leg == DNVME_STATE_HELD || there->second.leg == DNVME_STATE_DEAD) {
            add(ReleaseMember{.uuid = gate});
            devices_.decided.insert(gate);
        }
    }
}

/// Leg volumes come first, because other volumes are stacked on them.
void Orderer::build() {
    find_waiting_ports();
    for (const bool legs : {true, false}) {
        for (const auto& [name, volume] : cluster_.volumes) {
            if (legs != volume.leg_of().empty() && !desired_.connecting.contains(volume.uuid()))
                build(volume);
        }
    }
}

void Orderer::build(const v1::Volume& volume) {
    for (const v1::Leg& leg : volume.legs())
        build_leg(devices_, spec_of(volume, leg));
    if (std::ranges::any_of(volume.legs(),
                            [this](const v1::Leg& leg) { return is_unformatted(leg); }))
        add(MarkFormatted{
            .volume_uuid = volume.uuid(), .volume = volume.name(), .epoch = volume.epoch()});
    for (const std::string& frontend : frontend_parts(volume)) {
        devices_.build(frontend);
        if (volume.has_owner_change())
            open_early(frontend);
    }
}

}  // namespace dnvme::plan
