// SPDX-License-Identifier: Apache-2.0
// How legs are built, from the bottom up, and how their arrays lose and get members.
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/handover.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/redundancy.h"
#include "plan/orderer.h"
#include "plan/parts.h"
#include "plan/references.h"
#include "plan/tables.h"

namespace dnvme::plan {

using model::DmKind;

bool Orderer::is_below(const KernelState& state, const v1::Leg& leg,
                       const v1::LogicalDisk& member) {
    const auto raid = state.dm.find(model::dm_uuid(DmKind::raid, leg.uuid()));
    return raid != state.dm.end() &&
           dm_devices_below(raid->second).contains(model::dm_uuid(DmKind::rdata, member.uuid()));
}

/// Members that the array gets, which may be all of them.
Orderer::Members Orderer::entering(const v1::Leg& leg) const {
    const bool anew = diff_.create_dm.contains(model::dm_uuid(DmKind::raid, leg.uuid()));
    Members members;
    for (const v1::LogicalDisk& member : leg.members()) {
        if (is_below(diff_.wanted, leg, member) && (anew || !is_below(actual_, leg, member)))
            members.push_back(&member);
    }
    return members;
}

/// Gates of members that an array loses which goes on, some of whom the leg may not have any more.
std::vector<std::string> Orderer::leaving(const v1::Leg& leg) const {
    const std::string raid = model::dm_uuid(DmKind::raid, leg.uuid());
    if (!diff_.reload_dm.contains(raid))
        return {};
    const auto stay = dm_devices_below(diff_.wanted.dm.at(raid));
    std::vector<std::string> gates;
    for (const std::string& gate : dm_devices_below(actual_.dm.at(raid))) {
        if (!stay.contains(gate))
            gates.push_back(gate);
    }
    return gates;
}

/// Before anything that waits for I/O: arrays go on without the members that the store has as
/// stale.
void Orderer::let_go() {
    for (const auto& [name, volume] : cluster_.volumes) {
        for (const v1::Leg& leg : volume.legs())
            let_go(volume, leg);
        // md refuses these tables for as long as it goes on with a resync, which hosts are not to
        // wait for.
        for (const v1::Leg& leg : volume.legs()) {
            if (model::has_parity(volume.redundancy()))
                reload_without_leaving(leg);
        }
    }
}

void Orderer::let_go(const v1::Volume& volume, const v1::Leg& leg) {
    fail_dropped(volume, leg);
    if (model::has_raid(volume.redundancy())) {
        for (const std::string& gate : leaving(leg))
            fail_member(gate);
        if (!model::has_parity(volume.redundancy()))
            reload_without_leaving(leg);
    } else {
        end_copy(leg);
    }
    if (!model::has_let_go(volume))
        fail_stale(leg);
    stop_probing(volume, leg);
}

/// A leg that is to go has to have its I/O done first, which would wait for members that the store
/// has as stale.
void Orderer::fail_stale(const v1::Leg& leg) {
    for (const v1::LogicalDisk& member : leg.members()) {
        if (member.sync() != v1::LogicalDisk::STALE)
            continue;
        for (const std::string& gate : member_gates(member)) {
            if (diff_.remove_dm.contains(gate))
                fail_member(gate);
        }
    }
}

/// Once, and not what has failed already.
void Orderer::fail_member(const std::string& gate) {
    const auto there = actual_.dm.find(gate);
    if (there != actual_.dm.end() && there->second.leg != DNVME_STATE_DEAD &&
        decided_.insert(gate).second)
        add(FailMember{.uuid = gate});
}

/// Members that an array still has, and its leg does not, get nothing more, also while the volume
/// is down: their space may be another's by now. Nor does a successor whose copy has stopped.
void Orderer::fail_dropped(const v1::Volume& volume, const v1::Leg& leg) {
    const auto array = actual_.dm.find(model::dm_uuid(DmKind::raid, leg.uuid()));
    if (array == actual_.dm.end())
        return;
    std::set<std::string> gates = dm_devices_below(array->second);
    gates.erase(model::dm_uuid(DmKind::zero, leg.uuid()));
    for (const v1::LogicalDisk& member : leg.members()) {
        if (member.sync() == v1::LogicalDisk::STALE && model::is_moving(volume, leg))
            continue;
        for (const std::string& gate : member_gates(member))
            gates.erase(gate);
    }
    for (const std::string& gate : gates)
        fail_member(gate);
}

/// Of a leg without redundancy whose move is over, or has stopped: what stays steps off what goes.
void Orderer::end_copy(const v1::Leg& leg) {
    if (diff_.remove_dm.empty())
        return;
    for (const DmKind kind : {DmKind::tmeta, DmKind::tdata})
        step_off(model::dm_uuid(kind, leg.uuid()));
}

/// No larger than it is: what it stands on then may not have grown yet.
void Orderer::step_off(const std::string& uuid) {
    if (!diff_.reload_dm.contains(uuid) || !loses_base(uuid))
        return;
    const DmDevice& wanted = diff_.wanted.dm.at(uuid);
    add(ReloadDm{.device = cut_to(wanted, actual_.dm.at(uuid).sectors())});
    if (!grows(wanted))
        moved_.insert(uuid);
}

bool Orderer::grows(const DmDevice& wanted) const {
    const auto there = actual_.dm.find(wanted.uuid);
    return there != actual_.dm.end() && there->second.sectors() < wanted.sectors();
}

void Orderer::reload_without_leaving(const v1::Leg& leg) {
    if (leaving(leg).empty())
        return;
    DmDevice raid = diff_.wanted.dm.at(model::dm_uuid(DmKind::raid, leg.uuid()));
    for (const v1::LogicalDisk* member : entering(leg))
        raid = without_member(std::move(raid), *member);
    // What it stands on has not grown yet.
    add(ReloadDm{.device = cut_to(raid, actual_.dm.at(raid.uuid).sectors())});
}

/// A gate with a lease would wait for ever for a member that its leg goes on without, also if the
/// gate is to go when its I/O is done. No larger than it is: what it stands on has not grown yet.
void Orderer::stop_probing(const v1::Volume& volume, const v1::Leg& leg) {
    const std::string uuid = model::dm_uuid(DmKind::leg, leg.uuid());
    const bool leg_stays = !diff_.remove_dm.contains(model::dm_uuid(DmKind::thin, leg.uuid()));
    const bool drains = diff_.remove_dm.contains(uuid) && (!model::has_let_go(volume) || leg_stays);
    if (!drains && !diff_.reload_dm.contains(uuid))
        return;
    const DmDevice& there = actual_.dm.at(uuid);
    const std::set<std::string> probed = dm_devices_below(there);
    LeftOut others;
    for (const v1::LogicalDisk& member : leg.members()) {
        const std::string gate = model::dm_uuid(DmKind::rdata, member.uuid());
        const bool stays =
            drains ? member.sync() != v1::LogicalDisk::STALE : !diff_.remove_dm.contains(gate);
        if (!stays || !probed.contains(gate))
            others.insert(member.uuid());
    }
    const DmDevice gate =
        cut_to(lease_device(leg, others, desired_.confirm_reads), there.sectors());
    if (dm_devices_below(gate) == probed)
        return;
    add(ReloadDm{.device = gate});
    if (!drains && gate == diff_.wanted.dm.at(uuid))
        moved_.insert(uuid);
}

/// Before anything that waits for I/O: what is held is asked for once more.
void Orderer::release() {
    for (const auto& [name, volume] : cluster_.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                // What is held for a leg that is a volume is failed if its gate goes.
                const bool goes =
                    model::is_spread(volume) &&
                    diff_.remove_dm.contains(model::dm_uuid(DmKind::rdata, member.uuid()));
                if (decisions_.release.contains(member.uuid()) && !goes)
                    release(member);
            }
        }
    }
}

/// To the device that the member is now. A gate that gets a new table sends on what it held.
void Orderer::release(const v1::LogicalDisk& member) {
    const std::string below = model::dm_uuid(DmKind::ld, member.uuid());
    build(below);
    moved_.insert(below);
    for (const std::string& gate : member_gates(member)) {
        const auto there = actual_.dm.find(gate);
        if (there == actual_.dm.end() || diff_.reload_dm.contains(gate))
            continue;
        if (there->second.leg == DNVME_STATE_HELD || there->second.leg == DNVME_STATE_DEAD) {
            add(ReleaseMember{.uuid = gate});
            decided_.insert(gate);
        }
    }
}

/// The leg is served here again.
void Orderer::revive(const v1::LogicalDisk& member) {
    const std::string gate = model::dm_uuid(DmKind::gate, member.uuid());
    const auto there = actual_.dm.find(gate);
    const auto wanted = diff_.wanted.dm.find(gate);
    if (there == actual_.dm.end() || wanted == diff_.wanted.dm.end() ||
        diff_.remove_dm.contains(gate) || diff_.reload_dm.contains(gate) ||
        (there->second.leg != DNVME_STATE_DEAD && !shut_.contains(gate)))
        return;
    for (const std::string& front : dm_devices_below(wanted->second)) {
        const auto below = diff_.wanted.dm.find(front);
        if (below != diff_.wanted.dm.end() && !dm_devices_below(below->second).empty())
            add(ReleaseMember{.uuid = gate});
    }
}

/// Legs that are volumes first: others stand on them.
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
        build(volume, leg);
    if (std::any_of(volume.legs().begin(), volume.legs().end(),
                    [this](const v1::Leg& leg) { return is_unformatted(leg); }))
        add(MarkFormatted{
            .volume_uuid = volume.uuid(), .volume = volume.name(), .epoch = volume.epoch()});
    for (const std::string& front : front_parts(volume)) {
        build(front);
        if (volume.has_handover())
            open_early(front);
    }
}

void Orderer::build(const v1::Volume& volume, const v1::Leg& leg) {
    for (const v1::LogicalDisk& member : leg.members()) {
        for (const std::string& uuid : member_parts(member))
            build(uuid);
    }
    if (is_unformatted(leg))
        wipe(volume, leg);
    build_pool(volume, leg);
    for (const v1::LogicalDisk& member : leg.members())
        revive(member);
    if (is_unformatted(leg))
        add(CreateThin{.pool_uuid = model::dm_uuid(DmKind::pool, leg.uuid()),
                       .thin_id = model::kThinId});
    // A member that the array got is probed before it is recorded in-sync.
    for (const std::string& uuid : top_parts(leg))
        build(uuid);
    if (model::has_raid(volume.redundancy()) &&
        diff_.create_dm.contains(model::dm_uuid(DmKind::raid, leg.uuid())))
        hold_errors(leg, entering(leg));
    else if (model::has_raid(volume.redundancy()) && has_passed_errors(leg))
        add(HoldErrors{.uuid = model::dm_uuid(DmKind::raid, leg.uuid()), .gates = {}});
    if (const auto gate = gate_below_new_pool(volume, leg))
        add(HoldErrors{.uuid = model::dm_uuid(DmKind::thin, leg.uuid()), .gates = {*gate}});
}

/// A daemon has died while it made the array. The gates get their tables in this plan, and until
/// then dm-raid may fail a member that nobody has seen fail.
bool Orderer::has_passed_errors(const v1::Leg& leg) const {
    return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
        return std::ranges::any_of(member_gates(member), [&](const std::string& gate) {
            return diff_.reload_dm.contains(gate) && is_below(actual_, leg, member) &&
                   as_assembled(actual_.dm.at(gate)) != actual_.dm.at(gate);
        });
    });
}

/// Of a leg without redundancy whose thin volume is to be made, for which dm-thin reads there.
std::optional<std::string> Orderer::gate_below_new_pool(const v1::Volume& volume,
                                                        const v1::Leg& leg) const {
    if (model::has_raid(volume.redundancy()) || leg.members().empty() ||
        !diff_.create_dm.contains(model::dm_uuid(DmKind::thin, leg.uuid())))
        return std::nullopt;
    std::string gate = model::dm_uuid(DmKind::rdata, leg.members(0).uuid());
    return diff_.wanted.dm.contains(gate) ? std::optional(std::move(gate)) : std::nullopt;
}

void Orderer::wipe(const v1::Volume& volume, const v1::Leg& leg) {
    const std::uint64_t bytes = wiped_bytes(volume.redundancy());
    for (const v1::LogicalDisk& member : leg.members()) {
        if (is_remote(member))
            add(WipeRemote{
                .logical_disk = member.uuid(), .offset_bytes = 0, .length_bytes = bytes});
        else
            add(WipeDm{.uuid = model::dm_uuid(DmKind::gate, member.uuid()),
                       .offset_bytes = 0,
                       .length_bytes = bytes});
    }
}

void Orderer::build_pool(const v1::Volume& volume, const v1::Leg& leg) {
    const std::string raid = model::dm_uuid(DmKind::raid, leg.uuid());
    // The mirror of a leg that moves reads nothing of its members when it is made: it is a device
    // like any other.
    const bool assembles = model::has_raid(volume.redundancy());
    const Members members = assembles ? entering(leg) : Members();
    std::set<std::string> apart;
    for (const v1::LogicalDisk* member : members) {
        for (std::string& gate : member_gates(*member))
            apart.insert(std::move(gate));
    }
    const auto only_gate = gate_below_new_pool(volume, leg);
    for (const std::string& uuid : pool_parts(leg)) {
        if (uuid == raid && assembles)
            build_array(volume, leg);
        else if (uuid == only_gate)
            set(for_assembly(diff_.wanted.dm.at(uuid)));
        else if (!apart.contains(uuid))
            build(uuid);
    }
}

void Orderer::build_array(const v1::Volume& volume, const v1::Leg& leg) {
    const std::string raid = model::dm_uuid(DmKind::raid, leg.uuid());
    const Members members = entering(leg);
    if (diff_.create_dm.contains(raid))
        assemble(volume, leg, members);
    else if (!members.empty())
        take_in(leg, members);
    else if (leaving(leg).empty() || grows(diff_.wanted.dm.at(raid)))
        build(raid);
}

/// Where the last writes went, the members of a leg that was in use may not fit together.
void Orderer::assemble(const v1::Volume& volume, const v1::Leg& leg, const Members& members) {
    const DmDevice& raid = diff_.wanted.dm.at(model::dm_uuid(DmKind::raid, leg.uuid()));
    for (const v1::LogicalDisk* member : members) {
        for (const std::string& gate : member_gates(*member))
            set(for_assembly(diff_.wanted.dm.at(gate)));
    }
    const bool needs_parity =
        model::has_parity(volume.redundancy()) && std::ssize(members) < leg.members_size();
    for (const v1::LogicalDisk* member : is_unformatted(leg) ? Members() : members) {
        const std::string rmeta = model::dm_uuid(DmKind::rmeta, member->uuid());
        if (needs_parity)
            add(TrustParity{.rmeta_uuid = rmeta});
        else
            add(ResyncDirty{.rmeta_uuid = rmeta});
    }
    add(CreateDm{.device =
                     is_unformatted(leg) ? for_first_assembly(raid, volume.redundancy()) : raid});
}

/// Whatever is on them counts for nothing, unless the others know what has changed since.
void Orderer::take_in(const v1::Leg& leg, const Members& members) {
    std::set<int> rebuilt;
    std::set<int> returning;
    for (int i = 0; i < leg.members_size(); i++) {
        const v1::LogicalDisk& member = leg.members(i);
        if (std::find(members.begin(), members.end(), &member) == members.end())
            continue;
        for (const std::string& gate : member_gates(member))
            set(for_assembly(diff_.wanted.dm.at(gate)));
        (member.bitmap_covers() ? returning : rebuilt).insert(i);
        if (!member.bitmap_covers())
            add(WipeDm{.uuid = model::dm_uuid(DmKind::rmeta, member.uuid()),
                       .offset_bytes = 0,
                       .length_bytes = model::kRaidMetadata});
    }
    const DmDevice& raid = diff_.wanted.dm.at(model::dm_uuid(DmKind::raid, leg.uuid()));
    add(ReloadDm{.device = with_rebuild(raid, rebuilt), .returning = returning});
    hold_errors(leg, members);
}

void Orderer::hold_errors(const v1::Leg& leg, const Members& members) {
    std::vector<std::string> gates;
    for (const v1::LogicalDisk* member : members) {
        for (std::string& gate : member_gates(*member))
            gates.push_back(std::move(gate));
    }
    if (!gates.empty())
        add(HoldErrors{.uuid = model::dm_uuid(DmKind::raid, leg.uuid()),
                       .gates = std::move(gates)});
}

void Orderer::set(const DmDevice& device) {
    const bool stays = actual_.dm.contains(device.uuid) && !diff_.remove_dm.contains(device.uuid);
    if (stays)
        add(ReloadDm{.device = device});
    else
        add(CreateDm{.device = device});
}

void Orderer::build(const std::string& uuid) {
    if (moved_.contains(uuid))
        return;
    if (diff_.create_dm.contains(uuid))
        add(CreateDm{.device = diff_.wanted.dm.at(uuid)});
    else if (diff_.reload_dm.contains(uuid))
        add(ReloadDm{.device = diff_.wanted.dm.at(uuid)});
}

}  // namespace dnvme::plan
