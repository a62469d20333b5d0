// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "model/growth.h"
#include "sys/backend/backend.h"
#include "sys/blockdev/disks.h"
#include "sys/dm/dm_client.h"
#include "sys/dm/dm_refs.h"
#include "sys/nvme_host/head_configfs.h"
#include "sys/nvme_host/initiator.h"
#include "sys/nvmet/nvmet_configfs.h"
#include "sys/os/config_fs.h"

namespace dnvme::sys {

/// The Linux implementation of Kernel.
class LinuxKernel final : public Kernel {
  public:
    /// @param hung_after see DmClient
    explicit LinuxKernel(DmClient::Clock::duration hung_after = DmClient::kHungAfter);

    Disks& disks() override { return disks_; }
    Heads& heads() override { return heads_; }
    Result<plan::KernelState> probe(const std::vector<BlockDevice>& labelled) override;
    Result<plan::KernelState> probe_part(const std::vector<BlockDevice>& labelled,
                                         const KernelPart& part) override;
    void count_opens(plan::KernelState& state, const std::set<std::string>& uuids) override;
    void ask_members(plan::KernelState& state) override;
    Result<plan::KernelState> probe_exports() override;
    Result<plan::KernelState> probe_connections() override;
    bool reaches_any(const std::vector<v1::Portal>& portals) override;
    Status load_node_modules() override;
    std::optional<bool> has_dhchap() override { return nvmet_.has_dhchap(); }
    std::string why_no_tls() override;
    Status run(const plan::Action& action) override;
    void run_batch(std::span<const plan::Action> steps, const plan::Batch& batch,
                   BatchObserver& observer) override;
    std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences) override {
        return dm_.fence_all(fences);
    }

    std::uint64_t ios_done(const std::string& dm_uuid) override;
    Result<v1::PoolSpace> space_used(const std::string& dm_uuid) override;
    Result<CommandDevice> open_commands() override { return CommandDevice::open(); }
    /// Prepares for system shutdown, which flushes and removes all devices and would wait forever
    /// for held I/O. Cuts all exports and makes all gates fail all I/O. To disks, hosts and other
    /// nodes this looks like a power loss. Only a reboot undoes it. If the call fails, no I/O error
    /// becomes visible to a client that is still connected.
    Status halt();

    /// Checks that device-mapper is usable and that a loaded dm-dnvme is recent enough. Also
    /// repairs leftovers of a crashed daemon that probe() cannot see.
    Status check();
    /// Runs @p step, which waits for all I/O of the exported device @p gate, after that I/O has
    /// drained. The device's connections must be cut; new I/O fails in the meantime. Errors:
    /// unavailable (a lower gate holds I/O that needs a decision by the daemon, or a disk hangs;
    /// the step was not started).
    Status run_drained(const std::string& gate, const std::function<Status()>& step);
    /// Returns the start time that run_drained() uses to detect a hung disk below @p gate. This is
    /// the first attempt since which the gate has completed no I/O, possibly the current call.
    DmClient::Clock::time_point draining_since(const std::string& gate);

  private:
    struct Runner;
    /// A drain that has not finished after one or more attempts.
    struct Draining {
        DmClient::Clock::time_point since;
        std::uint64_t ios_done = 0;  ///< the gate's completion count, unchanged since then
    };

    /// Omits the dm devices outside @p part, unless that is null.
    Result<plan::KernelState> probe_with(const std::vector<BlockDevice>& labelled,
                                         const KernelPart* part);
    /// Requires the connections and heads in @p state.
    Status probe_dm(plan::KernelState& state, const KernelPart* part);
    Status probe_nvmet(plan::KernelState& state);
    static Status probe_modules(plan::KernelState& state);
    /// Requires the ports and modules in @p state.
    static void probe_peers(plan::KernelState& state);
    Result<plan::DmDevice> read_device(const ListedDm& listed, const DeviceMap& devices);
    /// Reads the target's status if planning depends on it.
    Status read_status(plan::DmDevice& device, bool has_had_event);
    void read_preallocation(plan::KernelState& state);
    Status check_raid(const std::string& uuid);
    [[nodiscard]] DeviceMap map_devices(const std::vector<ListedDm>& dm,
                                        const plan::KernelState& state) const;
    [[nodiscard]] Result<std::string> number_of_head(const std::string& member_uuid) const;
    Status wipe(const plan::WipeDm& a);
    Status wipe_remote(const plan::WipeRemote& a);
    /// Tests whether a member that is about to join an array accepts a write to its metadata device
    /// at @p path. Errors: unavailable (timeout; the write continues in the background).
    Status try_member(const std::string& path);
    /// Performs the first I/O to a member of an array that is about to start. Additional error:
    /// unavailable (the I/O hangs; @p edit continues in the background and holds the device
    /// exclusively).
    Status edit_superblock(const std::string& rmeta_uuid, Status (*edit)(const std::string& path));
    /// Returns the step that edits the superblocks before an array gets this table. The step does
    /// nothing for other devices.
    Result<SlowSteps::Step> preparing(const plan::CreateDm& a);
    Result<SlowSteps::Step> preparing(const plan::ReloadDm& a);
    /// The ranges in which any member of @p array has data, as offsets in the members.
    Result<std::vector<model::Piece>> allocated_in(const plan::DmDevice& array);
    /// Creates a raid6 whose members read as zeroes. dm-raid refuses the option nosync for it.
    Status create_synced_raid6(const plan::DmDevice& array);
    /// @p device is the device of @p a after with_numbers().
    Status reload_array(const plan::ReloadDm& a, const plan::DmDevice& device);
    /// Returns @p device with the references in its table replaced by device numbers. Waits
    /// for discards in the parts of disks that it maps.
    Result<plan::DmDevice> with_numbers(const plan::DmDevice& device);
    /// Resolves the devices that the table refers to. A problem with a disk is an error; other
    /// missing devices are omitted from the result.
    Result<DeviceMap> devices_below(const plan::DmDevice& device);
    Status fail_all(const std::string& uuid);
    /// Undoes fail_all(), even that of an earlier daemon, before hosts can reach the device again
    /// (invariant 7). Does nothing if @p uuid is empty.
    Status fail_none(const std::string& uuid);
    /// Drains a gate that admits no I/O. Errors: unavailable, as for run_drained().
    Status drain(const std::string& gate);
    Status release_exported();
    Status pause(const plan::Pause& a);
    Status unpause(const plan::Unpause& a);
    /// Sets plan::DmDevice::is_paused.
    void read_pauses(plan::KernelState& state, const KernelPart* part);
    void remember(const std::vector<BlockDevice>& labelled);
    /// Returns the path of the disk with this uuid. The label is read again, so that writes go to
    /// the right disk even after hotplug. A device that does not respond within
    /// LinuxDisks::kTimeout keeps its last known identity.
    Result<std::string> path_of_disk(const std::string& disk_uuid);
    [[nodiscard]] Result<std::string> known_path(const std::string& disk_uuid) const;

    LinuxDisks disks_;
    DmClient dm_;
    ConfigFs config_fs_;
    NvmetConfigfs nvmet_;
    HeadConfigfs heads_;
    Initiator initiator_;
    SlowSteps superblocks_;  ///< superblock I/O on members that join an array, by path
    mutable Mutex mutex_;    ///< the steps of a batch run in parallel
    /// Disk uuid -> last known path.
    std::multimap<std::string, std::string> disk_paths_ DNVME_GUARDED_BY(mutex_);
    /// Keyed by the dm uuid of the gate.
    std::map<std::string, Draining> draining_ DNVME_GUARDED_BY(mutex_);
    /// plan::Pause::pools, by the dm uuid of each frontend that this process may have paused.
    std::map<std::string, std::vector<std::string>> paused_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::sys
