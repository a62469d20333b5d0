// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <linux/dm-dnvme.h>

#include "plan/state/kernel_state.h"
#include "sim/sim_disks.h"
#include "sim/sim_gates.h"
#include "sim/sim_heads.h"
#include "sim/sim_remotes.h"
#include "sys/backend/backend.h"

namespace dnvme::sys {

/// An in-memory machine that enforces the kernel's rules, with fault injection for tests.
class Simulator final : public Kernel {
  public:
    Simulator();

    Disks& disks() override { return disks_; }
    Heads& heads() override { return heads_; }
    Result<plan::KernelState> probe(const std::vector<BlockDevice>& labelled) override;
    Result<plan::KernelState> probe_part(const std::vector<BlockDevice>& labelled,
                                         const KernelPart& part) override;
    void ask_members(plan::KernelState& state) override;
    Result<plan::KernelState> probe_exports() override { return kernel_; }
    Result<plan::KernelState> probe_busy_ports() override;
    Result<plan::KernelState> probe_connections() override;
    Status load_node_modules() override { return node_modules_; }
    Status run(const plan::Action& action) override;
    std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences) override;

    /// Returns the number of do_io() calls for the device.
    std::uint64_t ios_done(const std::string& dm_uuid) override { return ios_[dm_uuid]; }
    /// Returns the amount of use_space(); 0 by default.
    Result<v1::PoolSpace> space_used(const std::string& dm_uuid) override;
    /// Errors: unavailable (the module is not loaded).
    Result<CommandDevice> open_commands() override;

    /// The kernel's end of the most recently opened command device. A test writes commands to it
    /// and reads the answers. Invalid if no device has been opened.
    [[nodiscard]] const Fd& module_end() const { return module_end_; }
    /// Simulates the loss of the command device.
    void lose_commands() { module_end_ = Fd(); }
    /// Simulates rmmod. Objects that were created with the module remain.
    void unload_module(const std::string& module) { kernel_.modules.erase(module); }
    /// Sets the result of load_node_modules().
    void set_node_modules(Status result) { node_modules_ = std::move(result); }
    /// Leaves a dm device suspended, as if a daemon had crashed during a reload.
    void suspend(const std::string& dm_uuid) { kernel_.dm.at(dm_uuid).suspended = true; }
    /// Simulates a power cycle. All kernel state is lost, and disk contents are kept.
    void reboot();
    void unplug(const std::string& path) { disks_.unplug(path); }
    void plug(const std::string& path) { disks_.plug(path); }
    void set_fault_reason(const std::string& path, std::string fault_reason) {
        disks_.set_fault_reason(path, std::move(fault_reason));
    }
    void resize_disk(const std::string& path, std::uint64_t size_bytes) {
        disks_.resize(path, size_bytes);
    }
    /// Removes a namespace. Paths release it automatically.
    void unplug_namespace(const std::string& device);
    void plug_namespace(const std::string& device) { heads_.plug(device); }
    /// Simulates nvme_core.multipath=N until the next reboot.
    void take_heads() { kernel_.takes_heads = true; }
    /// The logical disks of other machines.
    SimRemotes& remotes() { return remotes_; }
    /// Makes the @p n-th run() from now (1 is the next) fail once without any effect. 0 cancels
    /// this.
    void fail_action(int n, int sys_errno);
    /// Makes every action whose description contains @p text fail without any effect. "" cancels
    /// this.
    void fail_matching(std::string text, int sys_errno);
    /// Makes every probe() fail. 0 cancels this.
    void fail_probes(int sys_errno) { probe_errno_ = sys_errno; }
    /// Marks member @p index of the array with dm uuid @p raid_uuid as failed.
    void fail_member(const std::string& raid_uuid, std::size_t index);
    /// Thin volume ids, keyed by the metadata device of their pool.
    using Thins = std::map<std::string, std::set<std::uint32_t>>;
    [[nodiscard]] const Thins& thins() const { return thins_; }
    /// Sets the thin volumes of pools that another machine has changed and this one may take over.
    void find_thins(const Thins& thins) {
        for (const auto& [metadata, ids] : thins)
            thins_[metadata] = ids;
    }
    /// Puts a thin pool at its low-water mark for as long as it has its current size.
    void fill_pool(const std::string& dm_uuid) {
        filled_[dm_uuid] = kernel_.dm.at(dm_uuid).sectors();
    }
    /// Makes a thin pool report that it is out of blocks for as long as it has its current size.
    void exhaust_pool(const std::string& dm_uuid) {
        exhausted_[dm_uuid] = kernel_.dm.at(dm_uuid).sectors();
    }
    /// Sets the data that a pool or a thin device has in use.
    void use_space(const std::string& dm_uuid, std::uint64_t bytes) { used_[dm_uuid] = bytes; }
    /// Ends all pauses, as the kernel does when their time limit passes or their daemon exits.
    void end_pauses();
    /// Counts one completed I/O on the device.
    void do_io(const std::string& dm_uuid) { ios_[dm_uuid]++; }
    /// Simulates an I/O error on a member, which makes its gates hold.
    void err_member(const std::string& member_uuid);
    /// Expire or renew the lease of the gate with this dm uuid.
    void expire_lease(const std::string& dm_uuid) { gates_fenced_[dm_uuid] = DNVME_STATE_EXPIRED; }
    void renew_lease(const std::string& dm_uuid) { gates_fenced_.erase(dm_uuid); }
    /// Completes all rebuilds in all arrays, and the copies of all members that move.
    void finish_rebuilds();
    /// Makes copy devices that are started from now on run until end_copies(). By default, they
    /// take no time.
    void slow_copies() { has_slow_copies_ = true; }
    /// Puts all started copy devices into @p state: DNVME_COPY_SYNCED or DNVME_COPY_FAILED.
    void end_copies(char state);
    /// Leaves @p bios in flight below a gate, so that a fence does not drain.
    void leave_in_flight(const std::string& dm_uuid, std::uint64_t bios) {
        gates_.leave_in_flight(dm_uuid, bios);
    }
    /// Sets the idle time that gates report in later fence receipts.
    void idle_for(std::chrono::milliseconds time) { gates_.idle_for(time); }
    /// Sets the peers that are connected to a portal. Before the first call, the peers are unknown.
    void have_peers(const std::set<std::string>& addresses,
                    const plan::Endpoint& at = {.address = "", .service = 4420});
    /// Sets the connected hosts. Before the first call, the kernel cannot report them.
    void have_connected_hosts(plan::HostsBySubsystem hosts) {
        kernel_.connected_hosts = std::move(hosts);
    }
    /// Sets the interface addresses. Before the first call, they are unknown.
    void have_addresses(std::set<std::string> addresses) {
        kernel_.addresses = std::move(addresses);
    }
    /// Sets the endpoints on which other programs listen.
    void have_listeners(std::set<plan::Endpoint> listeners) {
        kernel_.foreign_listeners = std::move(listeners);
    }
    /// Sets the result of why_no_tls().
    void lack_tls(std::string why) { no_tls_ = std::move(why); }
    std::string why_no_tls() override { return no_tls_; }
    /// Simulates other software removing all nvmet objects.
    void clear_nvmet() {
        kernel_.ports.clear();
        kernel_.subsystems.clear();
        kernel_.hosts.clear();
        kernel_.host_secrets.clear();
    }
    /// Simulates another program opening a dm device, or closing it if @p by is negative.
    void open_device(const std::string& dm_uuid, int by = 1) { foreign_opens_[dm_uuid] += by; }

    /// Returns the kernel state with current open counts.
    [[nodiscard]] plan::KernelState state() const { return with_status(kernel_); }
    /// The number of times that a probe or ask_members() has read a dm device.
    [[nodiscard]] std::size_t devices_read() const { return devices_read_; }
    /// Descriptions of all executed actions, oldest first.
    [[nodiscard]] const std::vector<std::string>& history() const { return history_; }

  private:
    static void end_copy(plan::DmDevice& device, char state);
    [[nodiscard]] plan::KernelState with_status(plan::KernelState state) const;
    void read_status(plan::DmDevice& device) const;
    Result<plan::KernelState> probe_selected(const KernelPart* part);
    Status injected_fault(const std::string& description);
    void apply(const plan::Action& action);
    void apply(const plan::ReloadDm& reload);
    [[nodiscard]] plan::RaidHealth health(const plan::DmDevice& raid) const;

    plan::KernelState kernel_;
    std::string no_tls_;
    Status node_modules_;
    int probe_errno_ = 0;
    std::size_t devices_read_ = 0;
    SimDisks disks_;
    SimGates gates_;
    SimHeads heads_;
    SimRemotes remotes_;
    Thins thins_;
    std::map<std::string, std::set<std::size_t>> failed_;      ///< raid uuid -> member indices
    std::map<std::string, std::set<std::size_t>> rebuilding_;  ///< likewise
    std::map<std::string, std::uint64_t> filled_;     ///< dm uuid -> pool size at that time
    std::map<std::string, std::uint64_t> exhausted_;  ///< likewise
    std::map<std::string, std::uint64_t> ios_;        ///< by dm uuid
    std::map<std::string, std::uint64_t> used_;       ///< by dm uuid
    std::map<std::string, char> gates_fenced_;        ///< dm uuid -> H, E or D
    std::map<std::string, int> foreign_opens_;        ///< by dm uuid
    std::vector<std::string> history_;
    Fd module_end_;
    bool has_slow_copies_ = false;
    std::set<std::string> moving_;  ///< dm uuids of the started copy devices of members
    int countdown_ = 0;
    int countdown_errno_ = 0;
    std::string fail_text_;
    int fail_text_errno_ = 0;
};

/// Creates an in-memory machine that enforces the kernel's rules; for example, removing an open
/// device fails with EBUSY. It has these disks:
/// - /dev/sim0 to /dev/sim7: 1 TiB each, unused
/// - /dev/sim8: 32 TiB, unused
/// - /dev/sim4k: 4096-byte sectors
/// - /dev/simused: mounted
/// - /dev/simext4: has an ext4 signature
///
/// Unless @p network is empty, see SimRemotes::join_network().
std::unique_ptr<Kernel> make_simulator(const std::string& network = "");

}  // namespace dnvme::sys
