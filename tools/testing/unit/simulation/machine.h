// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ledger.h"
#include "plan/policy/activation.h"
#include "sim/sim.h"
#include "thin_ledger.h"

namespace dnvme::lives {

class Machine;

/// Protections that a test can disable, to check that the simulation detects the consequences.
struct Protections {
    bool fences = true;     ///< else admission is never revoked, and late writes land
    bool boot_ids = true;   ///< else a restart goes unnoticed
    bool holds = true;      ///< else gates pass errors on
    bool leases = true;     ///< else no lease expires
    bool takeovers = true;  ///< else the leader replaces no owner
    bool mirrors = true;    ///< else a copy device writes to its source only
    bool pauses = true;     ///< else a paused frontend admits writes
    bool checksums = true;  ///< else a member passes damaged data on
    /// Not a protection. The records have fields of a later release; see later_release.h.
    bool has_later_fields = false;
    /// Not a protection. The cluster has more volumes, and the agents make partial runs.
    bool plans_partially = false;
};

/// The machines and their shared state.
struct Network {
    std::map<std::string, std::unique_ptr<Machine>> machines;  ///< by address
    sys::Simulator::Thins thins;
    Ledger ledger;
    ThinLedger thin_ledger{ledger, thins};
    std::set<std::string> started_copies;  ///< dm uuids of the copy devices of flattens
    std::set<std::string> successors;  ///< uuids of all logical disks that members have moved to
    /// The members with a block that their disk has changed, and those whose repair is not
    /// recorded.
    std::set<std::string> damaged;
    std::set<std::string> repaired;
    /// By the uuid of the leg: the blocks of its balloon that are zeroes, and the other data in its
    /// pool, in bytes.
    std::map<std::string, std::uint64_t> balloons;
    std::map<std::string, std::uint64_t> pool_data;
    Protections protections;
    /// The plans of partial runs that omitted a volume, and were compared with those of full runs.
    std::size_t compared_plans = 0;
    bool takes_heads = false;  ///< as plan::KernelState::takes_heads
    /// The cluster keys of every node. If they are set, new volumes are encrypted.
    std::shared_ptr<const keys::KeyRing> key_ring;
};

/// A host write as it leaves a member gate.
struct Write {
    std::string member;
    Sender sender;
};

/// The status letters of dm-raid for a member.
inline constexpr char kInSync = 'A';
inline constexpr char kRebuilds = 'a';
inline constexpr char kFailed = 'D';

/// The uuids of the members of an array by position; "" for an absent member.
std::vector<std::string> members_of(const plan::DmDevice& array);
/// The uuid of the logical disk that word @p index of the table of @p device refers to; or "".
std::string logical_disk_at(const plan::DmDevice& device, std::size_t index);

/// An in-memory kernel with the rules of sys::Simulator and with simulated I/O (data_path.h). A
/// step that would wait for held I/O fails, as it does when the real daemon stops waiting for it.
class Machine final : public sys::Kernel {
  public:
    explicit Machine(Network& network) : network_(network) {}

    sys::Disks& disks() override { return drives; }
    sys::Heads& heads() override { return heads_; }
    Result<plan::KernelState> probe(const std::vector<sys::BlockDevice>& labelled) override;
    void count_opens(plan::KernelState& state, const std::set<std::string>& uuids) override;
    void ask_members(plan::KernelState& state) override;
    Result<plan::KernelState> probe_exports() override { return kernel; }
    Result<plan::KernelState> probe_connections() override { return probe({}); }
    bool reaches_any(const std::vector<v1::Portal>& portals) override;
    Status run(const plan::Action& action) override;
    std::vector<sys::FenceResult> fence_all(const std::vector<plan::Fence>& fences) override;
    std::uint64_t ios_done(const std::string& /*dm_uuid*/) override { return 0; }
    Result<v1::PoolSpace> space_used(const std::string& dm_uuid) override;
    Result<sys::CommandDevice> open_commands() override { return fail(Code::unavailable, "none"); }

    void lose_power();
    /// Ends all pauses, as the kernel does when the daemon exits.
    void end_pauses();
    /// Ends the pauses whose limit has passed. That takes two calls, so that nodes which run once
    /// between the calls can complete a snapshot.
    void age_pauses();
    /// Whether a frontend is paused. With @p for_ever, pauses that have a limit do not count.
    [[nodiscard]] bool has_pause(bool for_ever = false) const;
    [[nodiscard]] int boot_id() const { return network_.protections.boot_ids ? boots : 0; }
    /// Makes every growable thin pool reach its low-water mark.
    void fill_pools();
    /// Gives each pool the status for Network::pool_data.
    void measure_pools();
    /// Completes the background work of balloons and of members that shrink.
    void finish_space_work();
    [[nodiscard]] bool is_fenced(const std::string& uuid);
    /// The uuid of the member that the gates named @p id read from. Gates keep their names when a
    /// member moves.
    [[nodiscard]] std::string member_behind(const std::string& id) const;
    /// The machine and namespace that @p connection reaches; null if it is not admitted.
    [[nodiscard]] std::pair<Machine*, const plan::NvmetNamespace*> other_end(
        const plan::Connection& connection) const;

    plan::KernelState kernel;  ///< with the states of gates and arrays
    sys::SimDisks drives{kernel};
    std::set<std::string> waited_for;  ///< exported devices with I/O of a host below
    /// A copy of the first write to each export, by NQN. It may land at any time until the export
    /// is disconnected, regardless of the state of its sender.
    std::map<std::string, Write> late_writes;
    int boots = 0;
    std::uint64_t used_bytes = 0;  ///< in each pool
    bool is_cut_off = false;       ///< from all other machines
    /// Called before each step. If it fails, the step is not run.
    std::function<Status()> before_step;
    /// The answer of the daemon to a head; nothing if the daemon is unavailable.
    std::function<std::optional<plan::ActivationAnswer>(const plan::ActivationCommand&)> answer;
    /// The state of a head over a leg.
    struct Choice {
        std::string active;  ///< device of the path; empty: none
        std::uint64_t epoch = 0;
    };
    std::map<std::string, Choice> choices;  ///< by directory

  private:
    void look_at_connections();
    /// Null if the subsystem is unreachable or does not admit this machine.
    [[nodiscard]] const plan::NvmetSubsystem* subsystem_behind(
        const plan::Connection& connection) const;
    Status connect(const plan::Connection& connection);
    Status do_io(const plan::Action& action);
    Status end_export(const plan::RemoveNamespace& action);
    [[nodiscard]] bool holds_below(const std::string& uuid, bool in_other_volumes = true) const;
    void apply(const plan::Action& action);
    void create_thin(const plan::CreateThin& action);
    void load_array(const plan::DmDevice& array, const plan::ReloadDm* reload);

    Network& network_;
    std::map<std::string, int> pause_limits_;  ///< by dm uuid: calls of age_pauses() left
    sys::SimGates gates_{kernel};
    sys::SimHeads heads_{kernel};
    sys::SimRemotes remotes_{kernel};
};

}  // namespace dnvme::lives
