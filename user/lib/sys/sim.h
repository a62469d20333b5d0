// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <linux/dm-dnvme.h>

#include "plan/kernel_state.h"
#include "sys/doors.h"
#include "sys/sim_disks.h"
#include "sys/sim_gates.h"
#include "sys/sim_heads.h"
#include "sys/sim_remotes.h"

namespace dnvme::sys {

/// A machine in memory that keeps the kernel's rules, and the handles by which tests hurt it.
class Simulator final : public Kernel {
  public:
    Simulator();

    Disks& disks() override { return disks_; }
    Heads& heads() override { return heads_; }
    Result<plan::KernelState> probe(const std::vector<BlockDevice>& labelled) override;
    void ask_members(plan::KernelState& state) override;
    Result<plan::KernelState> probe_exports() override { return kernel_; }
    Result<plan::KernelState> probe_connections() override { return kernel_; }
    Status run(const plan::Action& action) override;
    std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences) override;

    /// Errors: unavailable (the module is not loaded).
    std::uint64_t ios_done(const std::string& dm_uuid) override { return ios_[dm_uuid]; }
    Result<CommandDevice> open_commands() override;

    /// The module's end of the device that was opened last: a test writes commands to it and reads
    /// answers. Not valid if none was.
    [[nodiscard]] const Fd& module_end() const { return module_end_; }
    /// The device is lost.
    void lose_commands() { module_end_ = Fd(); }
    /// As by rmmod. What was built with the module stays.
    void unload_module(const std::string& module) { kernel_.modules.erase(module); }
    /// A dm device is left suspended, as by a daemon that died during a reload.
    void suspend(const std::string& dm_uuid) { kernel_.dm.at(dm_uuid).suspended = true; }
    /// Power off and on: everything of the kernel is gone, what stands on disks stays.
    void reboot();
    void unplug(const std::string& path) { disks_.unplug(path); }
    void plug(const std::string& path) { disks_.plug(path); }
    void set_trouble(const std::string& path, std::string trouble) {
        disks_.set_trouble(path, std::move(trouble));
    }
    void resize_disk(const std::string& path, std::uint64_t size_bytes) {
        disks_.resize(path, size_bytes);
    }
    /// A namespace goes: paths let go of it by themselves.
    void unplug_namespace(const std::string& device);
    void plug_namespace(const std::string& device) { heads_.plug(device); }
    /// As with nvme_core.multipath=N, until it reboots.
    void take_heads() { kernel_.takes_heads = true; }
    /// The logical disks of other machines.
    SimRemotes& remotes() { return remotes_; }
    /// The @p n-th run() from now, 1 being the next, fails once and does nothing; 0 takes it back.
    void fail_action(int n, int sys_errno);
    /// Every action whose description contains @p text fails and does nothing; "" takes it back.
    void fail_matching(std::string text, int sys_errno);
    /// Every probe() fails; 0 takes it back.
    void fail_probes(int sys_errno) { probe_errno_ = sys_errno; }
    /// Member @p index of the array with dm uuid @p raid_uuid shows as failed.
    void fail_member(const std::string& raid_uuid, std::size_t index);
    /// Ids of thin volumes, by the metadata device of their pool.
    using Thins = std::map<std::string, std::set<std::uint32_t>>;
    [[nodiscard]] const Thins& thins() const { return thins_; }
    /// Another machine has made them, on members that this one may get.
    void find_thins(const Thins& thins) { thins_.insert(thins.begin(), thins.end()); }
    /// Of what a thin pool has now no more is free than its low-water mark.
    void fill_pool(const std::string& dm_uuid) {
        filled_[dm_uuid] = kernel_.dm.at(dm_uuid).sectors();
    }
    /// A write has found no block in what it has now.
    void exhaust_pool(const std::string& dm_uuid) {
        exhausted_[dm_uuid] = kernel_.dm.at(dm_uuid).sectors();
    }
    /// Somebody had an I/O done by this device.
    void do_io(const std::string& dm_uuid) { ios_[dm_uuid]++; }
    /// A bio came back with an error to the gates of the member with this uuid: they hold.
    void err_member(const std::string& member_uuid);
    /// The lease of the gate with this dm uuid runs out, or is renewed.
    void expire_lease(const std::string& dm_uuid) { gates_shut_[dm_uuid] = DNVME_STATE_EXPIRED; }
    void renew_lease(const std::string& dm_uuid) { gates_shut_.erase(dm_uuid); }
    /// dm-raid has brought all members of all arrays up to date.
    void finish_rebuilds() { rebuilding_.clear(); }
    /// What is in flight below a gate stays there: a fence of it does not drain.
    void leave_in_flight(const std::string& dm_uuid, std::uint64_t bios) {
        gates_.leave_in_flight(dm_uuid, bios);
    }
    /// Gates that are fenced from now on have admitted nothing for so long.
    void idle_for(std::chrono::milliseconds time) { gates_.idle_for(time); }
    /// Addresses from where somebody is connected to a portal. Until then nobody can tell.
    void have_peers(const std::set<std::string>& addresses,
                    const plan::Endpoint& at = {.address = "", .service = 4420});
    /// The connected hosts from now on. Until the first call the kernel cannot report them.
    void have_connected_hosts(plan::HostsBySubsystem hosts) {
        kernel_.connected_hosts = std::move(hosts);
    }
    /// The addresses of its interfaces from now on. Until then nobody can tell.
    void have_addresses(std::set<std::string> addresses) {
        kernel_.addresses = std::move(addresses);
    }
    /// Where other programs listen from now on.
    void have_listeners(std::set<plan::Endpoint> listeners) {
        kernel_.foreign_listeners = std::move(listeners);
    }
    /// Other software removes all nvmet objects.
    void clear_nvmet() {
        kernel_.ports.clear();
        kernel_.subsystems.clear();
        kernel_.hosts.clear();
    }
    /// Somebody outside dnvme opens (or, with a negative @p by, closes) a dm device.
    void open_device(const std::string& dm_uuid, int by = 1) { foreign_opens_[dm_uuid] += by; }

    /// With open counts as of now.
    [[nodiscard]] plan::KernelState state() const;
    /// Descriptions of all actions that were done, oldest first.
    [[nodiscard]] const std::vector<std::string>& history() const { return history_; }

  private:
    Status injected_fault(const std::string& description);
    void apply(const plan::Action& action);
    void apply(const plan::ReloadDm& reload);
    [[nodiscard]] plan::RaidHealth health(const plan::DmDevice& raid) const;

    plan::KernelState kernel_;
    int probe_errno_ = 0;
    SimDisks disks_;
    SimGates gates_;
    SimHeads heads_;
    SimRemotes remotes_;
    Thins thins_;
    std::map<std::string, std::set<std::size_t>> failed_;      ///< raid uuid -> member indices
    std::map<std::string, std::set<std::size_t>> rebuilding_;  ///< the same
    std::map<std::string, std::uint64_t> filled_;              ///< dm uuid -> sectors then
    std::map<std::string, std::uint64_t> exhausted_;           ///< the same
    std::map<std::string, std::uint64_t> ios_;                 ///< by dm uuid
    std::map<std::string, char> gates_shut_;                   ///< dm uuid -> H, E or D
    std::map<std::string, int> foreign_opens_;                 ///< by dm uuid
    std::vector<std::string> history_;
    Fd module_end_;
    int countdown_ = 0;
    int countdown_errno_ = 0;
    std::string fail_text_;
    int fail_text_errno_ = 0;
};

}  // namespace dnvme::sys
