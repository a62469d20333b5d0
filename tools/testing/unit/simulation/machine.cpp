// SPDX-License-Identifier: Apache-2.0
#include "machine.h"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "data_path.h"
#include "model/names.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "sim/sim_rules.h"
#include "sys/dm/dm_refs.h"
#include "sys/os/kernel_error.h"

namespace dnvme::lives {
namespace {

/// The device whose I/O a step waits for; empty if there is none.
std::string drained_by(const plan::Action& action) {
    if (const auto* reload = std::get_if<plan::ReloadDm>(&action))
        return reload->device.uuid;
    const auto* remove = std::get_if<plan::RemoveDm>(&action);
    return remove != nullptr ? remove->uuid : "";
}

/// Whether a frontend is stacked on thin devices in the pools of another volume.
bool is_clone(const plan::KernelState& kernel, const std::string& uuid) {
    return std::ranges::any_of(plan::dm_devices_below(kernel.dm.at(uuid)), [&](const auto& below) {
        if (plan::is_kind(below, plan::kCopyKind))
            return true;
        return plan::is_kind(below, plan::kLegKind, plan::kThinKind) &&
               !kernel.dm.contains(plan::kPoolKind.dm_uuid(plan::parse_dm_uuid(below)->uuid));
    });
}

/// The devices that a step reads or writes. The step fails if their I/O fails.
std::set<std::string> used_by(const plan::Action& action) {
    const auto* create = std::get_if<plan::CreateDm>(&action);
    if (create != nullptr &&
        plan::is_kind(create->device.uuid, plan::kRaidKind, plan::kPoolKind, plan::kThinKind))
        return plan::dm_devices_below(create->device);
    if (const auto* wipe = std::get_if<plan::WipeDm>(&action))
        return {wipe->uuid};
    if (const auto* resync = std::get_if<plan::ResyncDirty>(&action))
        return {resync->rmeta_uuid};
    if (const auto* thin = std::get_if<plan::CreateThin>(&action);
        thin != nullptr && thin->thin_id != 0)
        return {thin->pool_uuid};
    if (const auto* thin = std::get_if<plan::DeleteThin>(&action))
        return {thin->pool_uuid};
    return {};
}

/// The size that the table of a balloon asks for.
std::uint64_t balloon_bytes(const plan::DmDevice& balloon) {
    return std::stoull(split_words(balloon.table.at(0).params).at(3)) * model::kSector;
}

}  // namespace

/// Uses the data devices, because an array may have no metadata devices.
std::vector<std::string> members_of(const plan::DmDevice& array) {
    const std::vector<std::string> words = split_words(array.table.at(0).params);
    std::vector<std::string> members;
    for (std::size_t i = std::stoul(words.at(1)) + 4; i < words.size(); i += 2) {
        const auto gates = sys::uuids_in(words[i], "dm");
        members.push_back(gates.empty() ? "" : plan::parse_dm_uuid(*gates.begin())->uuid);
    }
    return members;
}

std::string logical_disk_at(const plan::DmDevice& device, std::size_t index) {
    const std::string word = split_words(device.table.at(0).params).at(index);
    if (const auto remote = sys::uuids_in(word, "nvme"); !remote.empty())
        return *remote.begin();
    const auto local = sys::uuids_in(word, "dm");
    return local.empty() || !plan::is_kind(*local.begin(), plan::kGateKind)
               ? ""
               : plan::parse_dm_uuid(*local.begin())->uuid;
}

std::string Machine::member_behind(const std::string& id) const {
    for (const plan::DeviceKind& kind : {plan::kRdataKind, plan::kRmetaKind}) {
        const auto gate = kernel.dm.find(kind.dm_uuid(id));
        if (gate == kernel.dm.end())
            continue;
        std::string member = logical_disk_at(gate->second, 3);
        for (const std::string& below : plan::dm_devices_below(gate->second)) {
            if (plan::is_kind(below, plan::kCopyKind))
                member = logical_disk_at(kernel.dm.at(below), 0);
        }
        // The copy device of a flatten adds the empty uuid to the successors.
        return !member.empty() && network_.successors.contains(member) ? member : id;
    }
    return id;
}

const plan::NvmetSubsystem* Machine::subsystem_behind(const plan::Connection& connection) const {
    const auto found = network_.machines.find(connection.address);
    if (found == network_.machines.end())
        return nullptr;
    const Machine& other = *found->second;
    const auto subsystem = other.kernel.subsystems.find(connection.nqn);
    const auto listens = [&](const auto& entry) {
        return entry.second.service == connection.service &&
               entry.second.subsystems.contains(connection.nqn);
    };
    if (is_cut_off || other.is_cut_off || std::ranges::none_of(other.kernel.ports, listens))
        return nullptr;
    if (network_.protections.fences &&
        !subsystem->second.allowed_hosts.contains(connection.host_nqn))
        return nullptr;
    return &subsystem->second;
}

std::pair<Machine*, const plan::NvmetNamespace*> Machine::other_end(
    const plan::Connection& connection) const {
    const plan::NvmetSubsystem* subsystem = subsystem_behind(connection);
    if (subsystem == nullptr || subsystem->namespaces.empty())
        return {};
    return {network_.machines.at(connection.address).get(), &subsystem->namespaces.begin()->second};
}

/// A broken connection keeps its device.
void Machine::look_at_connections() {
    for (auto& [nqn, connection] : kernel.connections) {
        connection.live = false;
        (void)connect(connection);
    }
    for (auto& [name, head] : kernel.heads) {
        for (auto& [node, path] : head.paths)
            path.enabled = path.enabled && heads_.connection_at(path.device) != nullptr;
        head.size_bytes = heads_.size_of(name);
    }
    std::erase_if(choices,
                  [this](const auto& entry) { return !kernel.heads.contains(entry.first); });
}

Result<plan::KernelState> Machine::probe(const std::vector<sys::BlockDevice>& /*labelled*/) {
    kernel.takes_heads = network_.takes_heads;
    look_at_connections();
    DataPath(network_).renew_leases(*this);
    return kernel;
}

bool Machine::reaches_any(const std::vector<v1::Portal>& portals) {
    return !is_cut_off && std::ranges::any_of(portals, [this](const v1::Portal& portal) {
        const auto other = network_.machines.find(portal.address());
        return other != network_.machines.end() && !other->second->is_cut_off;
    });
}

void Machine::count_opens(plan::KernelState& state, const std::set<std::string>& uuids) {
    auto holders = plan::count_holders(kernel);
    for (const std::string& uuid : uuids) {
        if (state.dm.contains(uuid))
            state.dm.at(uuid).opens = static_cast<std::int32_t>(holders[uuid]);
    }
}

void Machine::ask_members(plan::KernelState& state) {
    for (auto& [uuid, device] : state.dm) {
        if (const auto there = kernel.dm.find(uuid); there != kernel.dm.end()) {
            device.leg = there->second.leg;
            device.raid = there->second.raid;
            device.copy = there->second.copy;
            device.is_low = there->second.is_low;
            device.counters = there->second.counters;
        }
    }
}

bool Machine::holds_below(const std::string& uuid, bool in_other_volumes) const {
    return std::ranges::any_of(plan::dm_devices_below(kernel.dm.at(uuid)), [&](const auto& below) {
        if (!in_other_volumes && plan::is_kind(below, plan::kFrontendKind))
            return false;
        const char state = kernel.dm.at(below).leg;
        return state == DNVME_STATE_HELD || state == DNVME_STATE_EXPIRED ||
               kernel.dm.at(below).is_paused || holds_below(below, in_other_volumes);
    });
}

Status Machine::connect(const plan::Connection& connection) {
    const plan::NvmetSubsystem* subsystem = subsystem_behind(connection);
    if (subsystem == nullptr)
        return sys::refused(ECONNREFUSED, "connection to " + connection.nqn);
    const auto& exported = subsystem->namespaces;
    remotes_.offer(model::uuid_in_nqn(connection.nqn).value(),
                   exported.empty() ? 0 : exported.begin()->second.size_bytes);
    return {};
}

/// The daemon does not remove an export while a gate below it holds host I/O. The plan must fail
/// that I/O first, because no decisions are made about the members of a volume that is removed. The
/// members of a clone stay with its base volume, so a clone waits for the decision about them.
Status Machine::end_export(const plan::RemoveNamespace& action) {
    const std::string& uuid = action.device_uuid;
    if (!waited_for.contains(uuid))
        return {};
    DataPath(network_).renew_leases(*this);
    if (kernel.dm.at(uuid).is_paused)
        network_.ledger.note("an export cannot end while its frontend is paused: " + uuid);
    if (!is_clone(kernel, uuid) && holds_below(uuid, false))
        network_.ledger.note("an export cannot end for I/O that its volume holds, below " + uuid);
    if (holds_below(uuid))
        return fail(Code::unavailable, "it waits for I/O that a gate holds");
    waited_for.erase(uuid);
    return {};
}

/// Arrays and pools write their superblocks when they stop.
Status Machine::do_io(const plan::Action& action) {
    if (const auto* end = std::get_if<plan::RemoveNamespace>(&action))
        return end_export(*end);
    DataPath path(network_);
    if (const auto* pause = std::get_if<plan::Pause>(&action)) {
        pause_limits_.erase(pause->uuid);
        kernel.dm.at(pause->uuid).is_paused = true;  // also if it does not drain
        path.renew_leases(*this);
        if (waited_for.contains(pause->uuid) && holds_below(pause->uuid))
            return fail(Code::unavailable, "its in-flight I/O does not complete");
    }
    for (const std::string& uuid : used_by(action)) {
        if (!path.touch(*this, uuid))
            return sys::refused(EIO, uuid);
    }
    if (const std::string uuid = drained_by(action); !uuid.empty()) {
        if (plan::is_kind(uuid, plan::kRaidKind, plan::kPoolKind))
            path.touch(*this, uuid);
        path.renew_leases(*this);
        if (holds_below(uuid))
            return fail(Code::conflict, "it waits for I/O that a gate holds");
    }
    const auto* check = std::get_if<plan::HoldErrors>(&action);
    const auto raid = check != nullptr ? kernel.dm.at(check->uuid).raid : std::nullopt;
    return raid && raid->letters.find(kFailed) != std::string::npos ? sys::refused(EIO, check->uuid)
                                                                    : Status();
}

Status Machine::run(const plan::Action& action) {
    const std::map<std::string, std::int32_t> no_foreign_opens;
    const auto* made = std::get_if<plan::Connect>(&action);
    const Status possible =
        before_step()
            .and_then([&] { return made != nullptr ? connect(made->connection) : Status(); })
            .and_then([&] {
                return sys::check_action(
                    {kernel, no_foreign_opens, drives, network_.thins, heads_, remotes_}, action);
            })
            .and_then([&] { return do_io(action); });
    if (!possible)
        return pass(possible.error(), plan::describe(action));
    apply(action);
    return {};
}

void Machine::apply(const plan::Action& action) {
    const auto* create = std::get_if<plan::CreateDm>(&action);
    const auto* reload = std::get_if<plan::ReloadDm>(&action);
    if (const auto* wipe = std::get_if<plan::WipeDm>(&action))
        network_.ledger.wipe(member_behind(plan::parse_dm_uuid(wipe->uuid)->uuid));
    if (create != nullptr && plan::is_kind(create->device.uuid, plan::kCopyKind))
        network_.successors.insert(logical_disk_at(create->device, 1));
    if (const auto* start = std::get_if<plan::StartCopy>(&action);
        start != nullptr && start->how.empty() &&
        !network_.started_copies.insert(start->uuid).second)
        network_.ledger.note("S5: a copy skips zeroes, but its destination has data");
    if (const auto* thin = std::get_if<plan::CreateThin>(&action))
        create_thin(*thin);
    if (const plan::DmDevice* device = plan::device_of(action);
        device != nullptr && plan::is_kind(device->uuid, plan::kBalloonKind)) {
        std::uint64_t& balloon = network_.balloons[plan::parse_dm_uuid(device->uuid)->uuid];
        balloon = std::min(balloon, balloon_bytes(*device));
    }
    if (const auto* thin = std::get_if<plan::DeleteThin>(&action))
        network_.thins[plan::pool_metadata(kernel, thin->pool_uuid)].erase(thin->thin_id);
    if (const auto* limit = std::get_if<plan::Unpause>(&action);
        limit != nullptr && limit->after_ms != 0)
        pause_limits_.emplace(limit->uuid, 2);
    if (const auto* cut = std::get_if<plan::UnlinkSubsystem>(&action);
        cut != nullptr && network_.protections.fences)
        late_writes.erase(cut->nqn);
    gates_.forget(drained_by(action));
    if (create != nullptr && plan::is_kind(create->device.uuid, plan::kRaidKind))
        load_array(create->device, nullptr);
    else if (reload != nullptr && plan::is_kind(reload->device.uuid, plan::kRaidKind))
        load_array(reload->device, reload);
    else
        plan::apply_to(kernel, action);
    look_at_connections();
}

void Machine::create_thin(const plan::CreateThin& action) {
    const std::string leg = plan::parse_dm_uuid(action.pool_uuid)->uuid;
    const bool is_new =
        network_.thins[plan::pool_metadata(kernel, action.pool_uuid)].insert(action.thin_id).second;
    if (action.thin_id == 0)
        DataPath(network_).format(*this, action.pool_uuid);
    else if (is_new && action.origin_id)
        network_.thin_ledger.copy({leg, *action.origin_id}, {leg, action.thin_id});
}

Result<v1::PoolSpace> Machine::space_used(const std::string& dm_uuid) {
    const std::string leg = plan::parse_dm_uuid(dm_uuid)->uuid;
    v1::PoolSpace space;
    space.set_data_bytes(used_bytes + network_.pool_data[leg] + network_.balloons[leg]);
    return space;
}

void Machine::measure_pools() {
    for (auto& [uuid, pool] : kernel.dm) {
        if (!plan::is_kind(uuid, plan::kPoolKind))
            continue;
        const std::vector<std::string> words = split_words(pool.table[0].params);
        const std::uint64_t mark = std::stoull(words.at(2)) * std::stoull(words.at(3));
        pool.used_bytes = std::min(space_used(uuid)->data_bytes(), pool.sectors() * model::kSector);
        pool.is_low = mark != 0 && pool.sectors() - pool.used_bytes / model::kSector <= mark;
    }
}

void Machine::finish_space_work() {
    for (auto& [uuid, device] : kernel.dm) {
        plan::finish_shrinking(device);
        if (!plan::is_kind(uuid, plan::kBalloonKind) ||
            plan::balloon_state(device) == DNVME_BALLOON_FULL)
            continue;
        const std::string leg = plan::parse_dm_uuid(uuid)->uuid;
        if (DataPath(network_).touch(*this, plan::kPoolKind.dm_uuid(leg)) && !holds_below(uuid)) {
            network_.balloons[leg] = balloon_bytes(device);
            plan::finish_balloon(device);
        }
    }
}

void Machine::end_pauses() {
    for (auto& [uuid, device] : kernel.dm)
        device.is_paused = false;
}

void Machine::age_pauses() {
    for (auto& [uuid, left] : pause_limits_) {
        if (--left == 0 && kernel.dm.contains(uuid))
            kernel.dm.at(uuid).is_paused = false;
    }
}

bool Machine::has_pause(bool for_ever) const {
    return std::ranges::any_of(kernel.dm, [&](const auto& entry) {
        return entry.second.is_paused && !(for_ever && pause_limits_.contains(entry.first));
    });
}

/// On a reload, members that stay in the array keep their state.
void Machine::load_array(const plan::DmDevice& array, const plan::ReloadDm* reload) {
    const std::vector<std::string> members = members_of(array);
    const plan::DmDevice before = reload != nullptr ? kernel.dm.at(array.uuid) : array;
    const std::vector<std::string> had = members_of(before);
    std::string letters(members.size(), kInSync);
    for (std::size_t i = 0; i < members.size(); i++) {
        const bool returns = reload != nullptr && reload->returning.contains(static_cast<int>(i));
        if (returns && reload->marks_allocated)
            network_.ledger.mark_all(member_behind(members[i]));
        if (returns)
            network_.ledger.take_back(member_behind(members[i]));
        if (members[i].empty())
            letters[i] = '-';
        else if (returns ||
                 array.table[0].params.find(fmt::format(" rebuild {} ", i)) != std::string::npos)
            letters[i] = kRebuilds;
        else if (reload != nullptr && had[i] == members[i])
            letters[i] = before.raid->letters[i];
    }
    plan::apply_to(kernel, plan::CreateDm{array});
    kernel.dm.at(array.uuid).raid = {.letters = letters,
                                     .idle = letters.find(kRebuilds) == std::string::npos};
}

std::vector<sys::FenceResult> Machine::fence_all(const std::vector<plan::Fence>& fences) {
    std::vector<sys::FenceResult> results;
    for (const plan::Fence& fence : fences) {
        const Status alive = before_step();
        DataPath(network_).renew_leases(*this);
        gates_.leave_in_flight(fence.uuid,
                               kernel.dm.contains(fence.uuid) && holds_below(fence.uuid) ? 1 : 0);
        results.push_back(alive ? sys::fence_all(gates_, {fence})[0] : pass(alive.error()));
        if (alive && kernel.dm.contains(fence.uuid))
            kernel.dm.at(fence.uuid).is_paused = false;
        if (results.back())
            waited_for.erase(fence.uuid);
    }
    return results;
}

bool Machine::is_fenced(const std::string& uuid) {
    return gates_.status(uuid).value().state == DNVME_STATE_FENCED;
}

void Machine::lose_power() {
    boots++;
    kernel = {};
    choices.clear();
    waited_for.clear();
    late_writes.clear();
    gates_.forget_all();
}

void Machine::fill_pools() {
    for (auto& [uuid, device] : kernel.dm) {
        if (plan::is_kind(uuid, plan::kPoolKind))
            device.is_low = split_words(device.table[0].params).at(3) != "0";
    }
}

}  // namespace dnvme::lives
