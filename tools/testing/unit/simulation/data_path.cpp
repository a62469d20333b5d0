// SPDX-License-Identifier: Apache-2.0
#include "data_path.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <linux/dm-dnvme.h>
#include <linux/nvme-mpath-ext.h>

#include "base/words.h"
#include "model/names.h"
#include "model/redundancy.h"
#include "plan/layers/checksums/checksums.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "sys/dm/dm_refs.h"

namespace dnvme::lives {
namespace {

std::string id_of(const plan::DmDevice& device) {
    return plan::parse_dm_uuid(device.uuid)->uuid;
}

v1::Redundancy redundancy_of(const plan::DmDevice& array) {
    const std::string& params = array.table[0].params;
    if (params.starts_with("raid1 "))
        return v1::REDUNDANCY_RAID1;
    if (params.starts_with("raid10 "))
        return v1::REDUNDANCY_RAID10;
    return params.starts_with("raid5") ? v1::REDUNDANCY_RAID5 : v1::REDUNDANCY_RAID6;
}

bool has_option(const plan::DmDevice& gate, const std::string& option) {
    const std::vector<std::string> words = split_words(gate.table[0].params);
    return std::ranges::find(words, option) != words.end();
}

/// Whether @p copy moves a member, and not a whole volume.
bool is_move(const plan::DmDevice& copy) {
    return !logical_disk_at(copy, 1).empty();
}

ThinLedger::Thin thin_of(const plan::DmDevice& thin) {
    return {plan::parse_dm_uuid(*plan::dm_devices_below(thin).begin())->uuid,
            static_cast<std::uint32_t>(std::stoul(split_words(thin.table[0].params).at(1)))};
}

}  // namespace

DataPath::Fate DataPath::send(Machine& machine, const std::string& uuid) {
    plan::DmDevice& device = machine.kernel.dm.at(uuid);
    if (device.leg == DNVME_STATE_DEAD)
        return Fate::fails;
    if (plan::is_kind(uuid, plan::kFrontendKind))
        return through_frontend(machine, device);
    if (plan::is_kind(uuid, plan::kCopyKind))
        return through_copy(machine, device);
    if (plan::is_member_gate(uuid))
        return through_member_gate(machine, device);
    if (plan::is_kind(uuid, plan::kRaidKind))
        return through_array(machine, device);
    if (plan::is_kind(uuid, plan::kThinKind))
        return through_thin(machine, device);
    if (plan::is_kind(uuid, plan::kLegKind))
        return through_lease(machine, device);
    if (plan::is_kind(uuid, plan::kSumsKind))
        verify(id_of(device));
    if (plan::is_kind(uuid, plan::kGateKind) &&
        (machine.is_fenced(uuid) || device.table[0].params.find('{') == std::string::npos))
        return Fate::fails;
    return plan::has_property(uuid, &plan::DeviceKind::maps_disks) &&
                   plan::dm_devices_below(device).empty()
               ? to_disk(machine, device)
               : send_below(machine, device);
}

/// The repair itself takes no time here; see unit/repair/corruption_simulation_test.cpp.
void DataPath::verify(const std::string& member) {
    if (!is_of_host_ || !network_.damaged.contains(member) || sent_.member != member)
        return;
    if (!network_.protections.checksums)
        return network_.ledger.note("invariant 8: a host reads corrupt data from " + member);
    if (!has_option(*member_gate_, DNVME_OPT_REPAIR))
        return network_.ledger.note("invariant 8: the array sees the damage of " + member);
    network_.damaged.erase(member);
    network_.repaired.insert(member);
}

DataPath::Fate DataPath::send_below(Machine& machine, const plan::DmDevice& device) {
    Fate fate = Fate::done;
    for (const std::string& below : plan::dm_devices_below(device))
        fate = std::max(fate, send(machine, below));
    for (const std::string& member : plan::logical_disks_below(device))
        fate = std::max(fate, to_remote(machine, member));
    for (const std::string& member : plan::heads_below(device))
        fate = std::max(fate, through_head(machine, member));
    return fate;
}

DataPath::Fate DataPath::to_disk(Machine& machine, const plan::DmDevice& gate) {
    for (const plan::DmTarget& target : gate.table) {
        if (machine.drives.size_of(sys::references_in(target.params).at(0)) == 0)
            return Fate::fails;
    }
    took_.insert(id_of(gate));
    return Fate::done;
}

DataPath::Fate DataPath::to_remote(Machine& machine, const std::string& member) {
    const auto connection = machine.kernel.connections.find(model::logical_disk_nqn(member));
    if (connection == machine.kernel.connections.end())
        return Fate::fails;
    const auto [other, exported] = machine.other_end(connection->second);
    if (other == nullptr)
        return Fate::fails;
    const auto has_digests = connection->second.digests && !connection->second.tls;
    if (has_digests && member_gate_ != nullptr &&
        other->kernel.dm.contains(plan::kSumsKind.dm_uuid(member)) &&
        !has_option(*member_gate_, DNVME_OPT_STABLE_WRITES))
        network_.ledger.note("a changing page can break the digests of " + member);
    if (is_of_host_)
        other->late_writes.try_emplace(connection->first, sent_);
    return enter(*other, exported->device_uuid);
}

bool DataPath::is_acknowledged(Machine& machine, const plan::Connection& path,
                               Machine::Choice& choice) {
    Machine* other = machine.other_end(path).first;
    const auto answer = other == nullptr ? std::nullopt
                                         : other->answer({.action = NVME_MPATH_EXT_ACTIVATE,
                                                          .flags = 0,
                                                          .epoch = choice.epoch,
                                                          .nsid = model::exported_nsid,
                                                          .subsystem_nqn = path.nqn,
                                                          .host_nqn = path.host_nqn});
    if (answer)
        choice.epoch = std::max(choice.epoch, answer->epoch);
    return answer && answer->status == 0;
}

/// Tries the active path, then tries to activate each path regardless of priority. The I/O fails if
/// no path accepts it.
DataPath::Fate DataPath::through_head(Machine& machine, const std::string& member) {
    const std::string name = model::leg_head_dir(member);
    Machine::Choice& choice = machine.choices[name];
    for (const bool asks : {false, true}) {
        for (const auto& [node, path] : machine.kernel.heads.at(name).paths) {
            const plan::Connection* way = sys::SimHeads(machine.kernel).connection_at(path.device);
            if (!path.enabled || way == nullptr ||
                !(asks ? is_acknowledged(machine, *way, choice) : path.device == choice.active))
                continue;
            choice.active = path.device;
            if (const Fate fate = to_remote(machine, *model::uuid_in_nqn(way->nqn));
                fate != Fate::fails)
                return fate;
        }
        choice.active.clear();
    }
    return Fate::fails;
}

DataPath::Fate DataPath::enter(Machine& machine, const std::string& exported) {
    const Fate fate = send(machine, exported);
    if (fate == Fate::waits && !machine.is_fenced(exported))
        machine.waited_for.insert(exported);
    else if (fate == Fate::done)
        machine.waited_for.erase(exported);
    return fate;
}

DataPath::Fate DataPath::through_frontend(Machine& machine, plan::DmDevice& frontend) {
    is_read_only_ = is_read_only_ || has_option(frontend, DNVME_OPT_READ_ONLY);
    if (machine.is_fenced(frontend.uuid) || plan::dm_devices_below(frontend).empty() ||
        (frontend.is_paused && network_.protections.pauses) || frontend.leg == DNVME_STATE_HELD)
        return Fate::waits;
    const Fate fate = send_below(machine, frontend);
    if (fate != Fate::fails || !has_option(frontend, DNVME_OPT_HOLD_ON_ERROR))
        return fate;
    frontend.leg = DNVME_STATE_HELD;
    return Fate::waits;
}

DataPath::Fate DataPath::through_copy(Machine& machine, plan::DmDevice& copy) {
    if (copy.copy.state == DNVME_COPY_FAILED)
        return Fate::fails;
    if (is_move(copy))
        return through_move(machine, copy);
    const Fate fate = network_.protections.mirrors
                          ? send_below(machine, copy)
                          : send(machine, plan::kStripeKind.dm_uuid(id_of(copy)));
    if (fate == Fate::fails)
        copy.copy = {.state = DNVME_COPY_FAILED, .sys_errno = EIO};
    return fate;
}

/// Reads come from the member alone, but count as if from both sides once the pass has ended.
DataPath::Fate DataPath::through_move(Machine& machine, plan::DmDevice& copy) {
    const auto to_side = [&](std::size_t side) {
        sent_.member = logical_disk_at(copy, side);
        const std::string gate = plan::kGateKind.dm_uuid(sent_.member);
        return plan::dm_devices_below(copy).contains(gate) ? send(machine, gate)
                                                           : to_remote(machine, sent_.member);
    };
    // The successor only gets the write.
    auto damage = network_.damaged.extract(logical_disk_at(copy, 1));
    const Fate successor = to_side(1);
    network_.damaged.insert(std::move(damage));
    if (successor == Fate::done && is_of_host_)
        network_.ledger.land(sent_.member, sent_.sender);
    if (copy.copy.state != DNVME_COPY_SYNCED)
        rebuilt_.insert(sent_.member);
    const Fate member = to_side(0);
    const Fate fate = std::max(member, successor);
    if (fate == Fate::fails) {
        copy.copy.state = DNVME_COPY_FAILED;
        copy.copy.sys_errno = EIO;
        copy.copy.has_source_failed = successor != Fate::fails;
    }
    return fate;
}

DataPath::Fate DataPath::through_member_gate(Machine& machine, plan::DmDevice& gate) {
    if (gate.leg == DNVME_STATE_HELD)
        return Fate::waits;
    const Sender sender{.epoch = std::stoull(gate.table[0].params), .boots = machine.boots};
    const Write above = std::exchange(sent_, {machine.member_behind(id_of(gate)), sender});
    const plan::DmDevice* gate_above = std::exchange(member_gate_, &gate);
    const Fate fate = send_below(machine, gate);
    member_gate_ = gate_above;
    if (fate == Fate::done && is_of_host_)
        network_.ledger.land(sent_.member, sent_.sender);
    sent_ = above;
    if (fate != Fate::fails || !network_.protections.holds ||
        !has_option(gate, DNVME_OPT_HOLD_ON_ERROR))
        return fate;
    gate.leg = DNVME_STATE_HELD;
    return Fate::waits;
}

/// The array fails each member that returns an error, unless it could not survive that.
DataPath::Fate DataPath::through_array(Machine& machine, plan::DmDevice& array) {
    const std::vector<std::string> members = members_of(array);
    std::string letters = array.raid->letters;
    std::vector<bool> sound;
    bool waits = false;
    for (std::size_t i = 0; i < members.size(); i++) {
        Fate fate = Fate::done;
        for (const plan::DeviceKind& kind : {plan::kRmetaKind, plan::kRdataKind}) {
            const std::string gate = kind.dm_uuid(members[i]);
            if (letters[i] != kFailed && !members[i].empty() && machine.kernel.dm.contains(gate))
                fate = std::max(fate, send(machine, gate));
        }
        waits |= fate == Fate::waits;
        if (fate == Fate::fails) {
            letters[i] = kFailed;
            took_.erase(machine.member_behind(members[i]));
        }
        if (letters[i] == kRebuilds)
            rebuilt_.insert(machine.member_behind(members[i]));
        sound.push_back(letters[i] == kInSync);
    }
    const bool survives = model::survives(redundancy_of(array), sound);
    if (survives)
        array.raid = {.letters = letters, .idle = letters.find(kRebuilds) == std::string::npos};
    if (waits)
        return Fate::waits;
    return survives ? Fate::done : Fate::fails;
}

DataPath::Fate DataPath::through_thin(Machine& machine, const plan::DmDevice& thin) {
    took_.clear();
    rebuilt_.clear();
    const Fate fate = send_below(machine, thin);
    if (!is_of_host_)
        return fate;
    const std::string leg = thin_of(thin).first;
    const std::string crypt = plan::kCryptKind.dm_uuid(leg);
    const plan::DmDevice& data = machine.kernel.dm.at(
        machine.kernel.dm.contains(crypt) ? crypt : plan::kTdataKind.dm_uuid(leg));
    may_fail_ |= fate == Fate::fails &&
                 plan::is_kind(*plan::dm_devices_below(data).begin(), plan::kGateKind);
    Ledger::Members read = took_;
    std::erase_if(read, [&](const std::string& member) { return rebuilt_.contains(member); });
    network_.ledger.read(leg, read);
    if (fate != Fate::done)
        return fate;
    done_[leg] = took_;
    if (!is_read_only_)
        network_.thin_ledger.land(thin_of(thin));
    return fate;
}

bool DataPath::are_probes_answered(Machine& machine, const plan::DmDevice& gate) {
    bool all = true;
    for (const std::string& below : plan::dm_devices_below(gate)) {
        if (plan::is_kind(below, plan::kRdataKind))
            all &= DataPath(network_).touch(machine, below);
    }
    return all || !network_.protections.leases;
}

/// The lease expires as soon as a member does not answer.
DataPath::Fate DataPath::through_lease(Machine& machine, plan::DmDevice& gate) {
    gate.leg = are_probes_answered(machine, gate) ? DNVME_STATE_LIVE : DNVME_STATE_EXPIRED;
    return gate.leg == DNVME_STATE_LIVE ? send(machine, plan::kThinKind.dm_uuid(id_of(gate)))
                                        : Fate::waits;
}

/// Delays each late write until it would do harm. A write to a leg of a multi-active volume may
/// still be stopped further down.
void DataPath::land_late_writes(Machine& machine) {
    for (const auto& [nqn, write] : machine.late_writes) {
        const auto subsystem = machine.kernel.subsystems.find(nqn);
        if (subsystem == machine.kernel.subsystems.end() ||
            !network_.ledger.is_past(write.member, write.sender))
            continue;
        for (const auto& [nsid, exported] : subsystem->second.namespaces) {
            if (DataPath(network_).touch(machine, exported.device_uuid))
                network_.ledger.land(write.member, write.sender);
        }
    }
}

/// Each leg acknowledges its part.
bool DataPath::write(Machine& machine, const std::string& frontend) {
    is_of_host_ = true;
    network_.thin_ledger.issue();
    const Fate fate = enter(machine, frontend);
    if (fate == Fate::done)
        network_.thin_ledger.acknowledge();
    for (const auto& [leg, members] : done_)
        network_.ledger.acknowledge(leg, members);
    for (const auto& [address, other] : network_.machines)
        land_late_writes(*other);
    if (fate == Fate::fails && !may_fail_)
        network_.ledger.note("invariant 7: a host gets an error from " + frontend);
    return fate == Fate::done;
}

bool DataPath::touch(Machine& machine, const std::string& uuid) {
    return send(machine, uuid) == Fate::done;
}

void DataPath::format(Machine& machine, const std::string& pool) {
    send(machine, pool);
    network_.ledger.format(plan::parse_dm_uuid(pool)->uuid, took_);
}

void DataPath::probe_members(Machine& machine) {
    for (const auto& [uuid, device] : machine.kernel.dm) {
        if (plan::is_kind(uuid, plan::kLegKind) && device.leg != DNVME_STATE_DEAD)
            are_probes_answered(machine, device);
    }
}

void DataPath::renew_leases(Machine& machine) {
    for (auto& [uuid, device] : machine.kernel.dm) {
        if (device.leg == DNVME_STATE_EXPIRED && are_probes_answered(machine, device))
            device.leg = DNVME_STATE_LIVE;
    }
}

void DataPath::finish_copy(Machine& machine, plan::DmDevice& copy) {
    if (!touch(machine, copy.uuid))
        return;
    copy.copy = {.state = DNVME_COPY_SYNCED, .copied_sectors = copy.sectors()};
    if (is_move(copy))
        return network_.ledger.copy(logical_disk_at(copy, 0), logical_disk_at(copy, 1));
    const auto thins_below = [&](const plan::DeviceKind& kind) {
        std::vector<ThinLedger::Thin> thins;
        const auto& legs = machine.kernel.dm.at(kind.dm_uuid(id_of(copy)));
        for (const std::string& leg : plan::dm_devices_below(legs)) {
            thins.push_back(thin_of(
                machine.kernel.dm.at(plan::kThinKind.dm_uuid(plan::parse_dm_uuid(leg)->uuid))));
        }
        return thins;
    };
    for (const ThinLedger::Thin& destination : thins_below(plan::kFrontendKind))
        network_.thin_ledger.flatten(thins_below(plan::kStripeKind).front(), destination);
}

void DataPath::finish_rebuilds(Machine& machine) {
    machine.finish_space_work();
    for (auto& [uuid, device] : machine.kernel.dm) {
        if (device.copy.state == DNVME_COPY_RUNNING)
            finish_copy(machine, device);
        if (!device.raid || device.raid->idle || !touch(machine, uuid))
            continue;
        const std::vector<std::string> members = members_of(device);
        std::string& letters = device.raid->letters;
        const std::string& source = members.at(letters.find(kInSync));
        for (std::size_t i = 0; i < members.size(); i++) {
            if (letters[i] != kRebuilds)
                continue;
            network_.ledger.copy(machine.member_behind(source), machine.member_behind(members[i]));
            letters[i] = kInSync;
        }
        device.raid->idle = true;
    }
}

}  // namespace dnvme::lives
