// SPDX-License-Identifier: Apache-2.0
#include "sim/sim.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <variant>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/dm-dnvme.h>
#include <sys/socket.h>

#include "base/number.h"
#include "base/words.h"
#include "model/names.h"
#include "plan/layers/stack.h"
#include "plan/policy/preallocation.h"
#include "plan/state/references.h"
#include "sim/sim_rules.h"
#include "sys/dm/dm_refs.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {
namespace {

/// A failed copy device also fails the writes that a gate retries.
bool holds_again(const plan::KernelState& kernel, const std::string& uuid) {
    const auto gate = kernel.dm.find(uuid);
    return gate != kernel.dm.end() && plan::is_kind(uuid, plan::kRmetaKind, plan::kRdataKind) &&
           std::ranges::any_of(plan::dm_devices_below(gate->second), [&](const auto& below) {
               const auto copy = kernel.dm.find(below);
               return copy != kernel.dm.end() && copy->second.copy.state == DNVME_COPY_FAILED;
           });
}

}  // namespace

Simulator::Simulator() : disks_(kernel_), gates_(kernel_), heads_(kernel_), remotes_(kernel_) {}

void Simulator::read_status(plan::DmDevice& device) const {
    if (device.table.empty())
        return;
    if (device.table[0].type == "raid")
        device.raid = health(device);
    const auto full = filled_.find(device.uuid);
    device.is_low = full != filled_.end() && device.sectors() <= full->second;
    const auto out = exhausted_.find(device.uuid);
    device.is_exhausted = out != exhausted_.end() && device.sectors() <= out->second;
    plan::finish_shrinking(device);
    plan::finish_balloon(device);
    if (device.table[0].type != "dnvme")
        return;
    // Preallocation takes no time here.
    device.preallocation.assign(plan::preallocated_thins(device).size(),
                                DNVME_PREALLOCATION_COMPLETE);
    const auto fenced = gates_fenced_.find(device.uuid);
    device.leg = fenced == gates_fenced_.end() ? DNVME_STATE_LIVE : fenced->second;
}

plan::KernelState Simulator::with_status(plan::KernelState state) const {
    auto holders = plan::count_holders(state);
    for (auto& [uuid, device] : state.dm) {
        const auto foreign = foreign_opens_.find(uuid);
        device.opens = static_cast<std::int32_t>(holders[uuid]);
        device.opens += foreign == foreign_opens_.end() ? 0 : foreign->second;
        read_status(device);
    }
    for (auto& [name, head] : state.heads)
        head.size_bytes = heads_.size_of(name);
    return state;
}

/// A null @p part selects everything.
Result<plan::KernelState> Simulator::probe_selected(const KernelPart* part) {
    if (probe_errno_ != 0)
        return refused(probe_errno_, "list dm devices");
    if (remotes_.has_network()) {
        finish_rebuilds();
        history_.clear();
        for (const auto& [nqn, connection] : kernel_.connections) {
            if (part == nullptr || part->contains(id_of_nqn(nqn)))
                remotes_.look_up(connection);
        }
    }
    plan::KernelState probed = part == nullptr ? state() : with_status(select_part(kernel_, *part));
    devices_read_ += probed.dm.size();
    return probed;
}

Result<plan::KernelState> Simulator::probe(const std::vector<BlockDevice>& /*labelled*/) {
    return probe_selected(nullptr);
}

Result<plan::KernelState> Simulator::probe_part(const std::vector<BlockDevice>& /*labelled*/,
                                                const KernelPart& part) {
    return probe_selected(&part);
}

Result<plan::KernelState> Simulator::probe_busy_ports() {
    const bool is_alone = kernel_.foreign_listeners.empty() && kernel_.foreign_ports.empty();
    return is_alone ? select_part(kernel_, {}) : kernel_;
}

Result<plan::KernelState> Simulator::probe_connections() {
    plan::KernelState state;
    state.connections = kernel_.connections;
    return state;
}

void Simulator::ask_members(plan::KernelState& state) {
    for (auto& [uuid, asked] : state.dm) {
        const auto there = kernel_.dm.find(uuid);
        if (there == kernel_.dm.end())
            continue;
        plan::DmDevice device = there->second;
        read_status(device);
        asked.leg = device.leg;
        asked.raid = device.raid;
        asked.copy = device.copy;
        asked.counters = device.counters;
        asked.is_low = device.is_low;
        asked.is_exhausted = device.is_exhausted;
        devices_read_++;
    }
}

/// For each member, the table has a metadata and a data device, or two hyphens.
plan::RaidHealth Simulator::health(const plan::DmDevice& raid) const {
    const std::vector<std::string> words = split_words(raid.table[0].params);
    const std::size_t count = 2 + *to_number<std::size_t>(words[1]);
    plan::RaidHealth health{.letters = "", .idle = true, .synced_sectors = 1, .total_sectors = 1};
    for (std::size_t at = count + 1; at + 1 < words.size(); at += 2) {
        const std::size_t index = health.letters.size();
        const auto is_in = [&](const auto& map) {
            const auto found = map.find(raid.uuid);
            return found != map.end() && found->second.contains(index);
        };
        const auto gates = references_in(words[at] + " " + words[at + 1]);
        const bool dead = std::any_of(gates.begin(), gates.end(), [&](const std::string& gate) {
            return std::any_of(gates_fenced_.begin(), gates_fenced_.end(), [&](const auto& fenced) {
                return plan::dm_reference(fenced.first) == gate &&
                       fenced.second == DNVME_STATE_DEAD;
            });
        });
        if (words[at + 1] == "-")
            health.letters += plan::RaidHealth::kLeftOut;
        else if (dead || is_in(failed_))
            health.letters += plan::RaidHealth::kFailed;
        else
            health.letters +=
                is_in(rebuilding_) ? plan::RaidHealth::kNotInSync : plan::RaidHealth::kInSync;
    }
    health.idle = health.letters.find(plan::RaidHealth::kNotInSync) == std::string::npos;
    health.synced_sectors = health.idle ? 1 : 0;
    return health;
}

Status Simulator::injected_fault(const std::string& description) {
    if (countdown_ > 0 && --countdown_ == 0)
        return refused(countdown_errno_, description);
    if (!fail_text_.empty() && description.find(fail_text_) != std::string::npos)
        return refused(fail_text_errno_, description);
    return {};
}

Status Simulator::run(const plan::Action& action) {
    const std::string description = plan::describe(action);
    if (Status fault = injected_fault(description); !fault)
        return fault;
    if (const auto* connect = std::get_if<plan::Connect>(&action);
        connect != nullptr && remotes_.has_network())
        remotes_.look_up(connect->connection);
    const SimView view{kernel_, foreign_opens_, disks_, thins_, heads_, remotes_};
    if (Status allowed = check_action(view, action); !allowed)
        return pass(allowed.error(), description);
    if (const auto* check = std::get_if<plan::HoldErrors>(&action);
        check != nullptr && plan::is_kind(check->uuid, plan::kRaidKind) &&
        health(kernel_.dm.at(check->uuid)).letters.find(plan::RaidHealth::kFailed) !=
            std::string::npos)
        return refused(EIO, description);
    apply(action);
    history_.push_back(description);
    return {};
}

std::vector<FenceResult> Simulator::fence_all(const std::vector<plan::Fence>& fences) {
    std::vector<FenceResult> results;
    results.reserve(fences.size());
    for (const plan::Fence& fence : fences) {
        const std::string description = plan::describe(fence);
        const Status fault = injected_fault(description);
        results.push_back(fault ? sys::fence_all(gates_, {fence})[0] : pass(fault.error()));
        if (!results.back())
            continue;
        kernel_.dm.at(fence.uuid).is_paused = false;
        history_.push_back(description);
    }
    return results;
}

void Simulator::apply(const plan::Action& action) {
    if (const auto* thin = std::get_if<plan::CreateThin>(&action))
        thins_[pool_metadata(kernel_, thin->pool_uuid)].insert(thin->thin_id);
    if (const auto* thin = std::get_if<plan::DeleteThin>(&action))
        thins_[pool_metadata(kernel_, thin->pool_uuid)].erase(thin->thin_id);
    if (const auto* wipe = std::get_if<plan::WipeDm>(&action))
        thins_.erase(plan::dm_reference(wipe->uuid));
    if (const auto* reload = std::get_if<plan::ReloadDm>(&action))
        apply(*reload);
    if (const auto* fail = std::get_if<plan::FailMember>(&action))
        gates_fenced_[fail->uuid] = DNVME_STATE_DEAD;
    if (const auto* release = std::get_if<plan::ReleaseMember>(&action);
        release != nullptr && !holds_again(kernel_, release->uuid))
        gates_fenced_.erase(release->uuid);
    if (const auto* remove = std::get_if<plan::RemoveDm>(&action)) {
        failed_.erase(remove->uuid);
        rebuilding_.erase(remove->uuid);
        gates_fenced_.erase(remove->uuid);
        gates_.forget(remove->uuid);
    }
    plan::apply_to(kernel_, action);
    if (const auto* start = std::get_if<plan::StartCopy>(&action)) {
        if (start->how == DNVME_COPY_START_OVERWRITE || start->how == DNVME_COPY_START_ALLOCATED)
            moving_.insert(start->uuid);
        else if (!has_slow_copies_)
            end_copy(kernel_.dm.at(start->uuid), DNVME_COPY_SYNCED);
    }
    if (const auto* connect = std::get_if<plan::Connect>(&action))
        remotes_.find_device(connect->connection.nqn);
    std::visit(
        [this](const auto& step) {
            if constexpr (requires { step.nqn; }) {
                if (remotes_.has_network() && kernel_.subsystems.contains(step.nqn))
                    remotes_.publish(step.nqn);
            }
        },
        action);
}

/// A reload resets the state of a gate, and clears the failed members of an array.
void Simulator::apply(const plan::ReloadDm& reload) {
    gates_.forget(reload.device.uuid);
    gates_fenced_.erase(reload.device.uuid);
    if (reload.device.table.empty() || reload.device.table[0].type != "raid")
        return;
    failed_.erase(reload.device.uuid);
    for (const int index : reload.returning)
        rebuilding_[reload.device.uuid].insert(static_cast<std::size_t>(index));
    const std::vector<std::string> words = split_words(reload.device.table[0].params);
    for (std::size_t i = 0; i + 1 < words.size(); ++i) {
        if (words[i] == "rebuild")
            rebuilding_[reload.device.uuid].insert(*to_number<std::size_t>(words[i + 1]));
    }
}

Result<CommandDevice> Simulator::open_commands() {
    if (!kernel_.modules.contains(model::command_module))
        return fail(Code::unavailable, "module nvmet-mpath-ext is not loaded");
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) < 0)
        return refused(errno, "create a socket pair");
    module_end_ = Fd(ends[0]);
    return CommandDevice(Fd(ends[1]));
}

Result<v1::PoolSpace> Simulator::space_used(const std::string& dm_uuid) {
    if (!kernel_.dm.contains(dm_uuid))
        return refused(ENXIO, "dm device " + dm_uuid);
    v1::PoolSpace space;
    space.set_data_bytes(used_[dm_uuid]);
    return space;
}

void Simulator::end_copy(plan::DmDevice& device, char state) {
    if (device.copy.state == DNVME_COPY_RUNNING || device.copy.state == DNVME_COPY_SYNCED)
        device.copy = {.state = state,
                       .copied_sectors = device.sectors(),
                       .sys_errno = state == DNVME_COPY_FAILED ? EIO : 0};
}

void Simulator::end_copies(char state) {
    for (auto& [uuid, device] : kernel_.dm)
        end_copy(device, state);
}

void Simulator::finish_rebuilds() {
    rebuilding_.clear();
    for (const std::string& uuid : std::exchange(moving_, {})) {
        if (const auto copy = kernel_.dm.find(uuid); copy != kernel_.dm.end())
            end_copy(copy->second, DNVME_COPY_SYNCED);
    }
}

void Simulator::end_pauses() {
    for (auto& [uuid, device] : kernel_.dm)
        device.is_paused = false;
}

void Simulator::reboot() {
    kernel_ = {};
    failed_.clear();
    rebuilding_.clear();
    gates_fenced_.clear();
    gates_.forget_all();
    foreign_opens_.clear();
}

void Simulator::have_peers(const std::set<std::string>& addresses, const plan::Endpoint& at) {
    if (!kernel_.peers)
        kernel_.peers.emplace();
    auto& peers = (*kernel_.peers)[at];
    peers.clear();
    for (const std::string& address : addresses)
        peers[address] = {};
}

void Simulator::unplug_namespace(const std::string& device) {
    heads_.unplug(device);
    for (auto& [name, head] : kernel_.heads) {
        for (auto& [path, state] : head.paths)
            state.enabled = state.enabled && state.device != device;
    }
}

void Simulator::fail_action(int n, int sys_errno) {
    countdown_ = n;
    countdown_errno_ = sys_errno;
}

void Simulator::fail_matching(std::string text, int sys_errno) {
    fail_text_ = std::move(text);
    fail_text_errno_ = sys_errno;
}

void Simulator::fail_member(const std::string& raid_uuid, std::size_t index) {
    failed_[raid_uuid].insert(index);
}

void Simulator::err_member(const std::string& member_uuid) {
    std::set<std::string> failing{plan::dm_reference(plan::kGateKind.dm_uuid(member_uuid)),
                                  plan::nvme_reference(member_uuid)};
    for (auto& [uuid, device] : kernel_.dm) {
        if (device.copy.state == 0)
            continue;
        const std::vector<std::string> sides = split_words(device.table.at(0).params);
        if (failing.contains(sides.at(0)) || failing.contains(sides.at(1))) {
            device.copy.state = DNVME_COPY_FAILED;
            device.copy.sys_errno = EIO;
            device.copy.has_source_failed = failing.contains(sides.at(0));
            failing.insert(plan::dm_reference(uuid));
        }
    }
    for (const auto& [uuid, device] : kernel_.dm) {
        const auto is_below = [&device = device](const auto& one) { return holds(device, one); };
        if (plan::is_kind(uuid, plan::kRmetaKind, plan::kRdataKind) &&
            (uuid.ends_with(member_uuid) || std::ranges::any_of(failing, is_below)))
            gates_fenced_.try_emplace(uuid, DNVME_STATE_HELD);
    }
}

std::unique_ptr<Kernel> make_simulator(const std::string& network) {
    auto simulator = std::make_unique<Simulator>();
    if (!network.empty()) {
        simulator->remotes().join_network(network);
        simulator->have_peers({});  // a node whose daemon has ended is silent
    }
    return simulator;
}

}  // namespace dnvme::sys
