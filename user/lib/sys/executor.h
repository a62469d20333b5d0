// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "sys/config_fs.h"
#include "sys/disks.h"
#include "sys/dm_client.h"
#include "sys/dm_refs.h"
#include "sys/doors.h"
#include "sys/head_configfs.h"
#include "sys/initiator.h"
#include "sys/nvmet_configfs.h"

namespace dnvme::sys {

/// This machine.
class LinuxKernel final : public Kernel {
  public:
    /// @param hung_after  see DmClient
    explicit LinuxKernel(DmClient::Clock::duration hung_after = DmClient::kHungAfter);

    Disks& disks() override { return disks_; }
    Heads& heads() override { return heads_; }
    Result<plan::KernelState> probe(const std::vector<BlockDevice>& labelled) override;
    void count_opens(plan::KernelState& state, const std::set<std::string>& uuids) override;
    void ask_members(plan::KernelState& state) override;
    Result<plan::KernelState> probe_exports() override;
    Result<plan::KernelState> probe_connections() override;
    bool reaches_any(const std::vector<v1::Portal>& portals) override;
    Status run(const plan::Action& action) override;
    void run_batch(std::span<const plan::Action> steps, const plan::Batch& batch,
                   Overseer& overseer) override;
    std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences) override {
        return dm_.fence_all(fences);
    }

    std::uint64_t ios_done(const std::string& dm_uuid) override;
    Result<CommandDevice> open_commands() override { return CommandDevice::open(); }
    /// For a machine that is shut down, which flushes and removes all devices and would wait for
    /// ever for what a gate holds. Cuts all exports, and has all gates fail all I/O: to disks,
    /// hosts and other nodes it is as a power cut. Only a reboot ends that. After an error
    /// nothing fails that anybody could still hear of.
    Status halt();

    /// That device-mapper can be used at all, and a loaded dm-dnvme is not too old. Also mends what
    /// a daemon that died may have left, and no probe shows.
    Status check();
    /// Runs a step that waits for all I/O of exported device @p gate, whose connections are cut,
    /// when none is below it; what comes meanwhile fails. Error: unavailable (a gate below holds
    /// some, about which only the daemon can decide, or a disk hangs: the step was not begun).
    Status run_drained(const std::string& gate, const std::function<Status()>& step);
    /// From when on run_drained() counts the time that a disk below @p gate may hang: since the
    /// first attempt after which the gate has completed nothing, which may be this call.
    DmClient::Clock::time_point draining_since(const std::string& gate);

  private:
    struct Runner;
    /// A drain that has not ended, in one attempt or several.
    struct Draining {
        DmClient::Clock::time_point since;
        std::uint64_t ios_done = 0;  ///< of the gate, then as now
    };

    /// Needs connections and heads.
    Status probe_dm(plan::KernelState& state);
    Status probe_nvmet(plan::KernelState& state);
    static Status probe_modules(plan::KernelState& state);
    /// Needs ports and modules.
    static void probe_peers(plan::KernelState& state);
    Result<plan::DmDevice> read_device(const ListedDm& listed, const DeviceMap& devices);
    /// What the target says of itself, if the plan depends on it.
    Status read_status(plan::DmDevice& device, bool has_had_event);
    Status check_raid(const std::string& uuid);
    [[nodiscard]] DeviceMap map_devices(const std::vector<ListedDm>& dm,
                                        const plan::KernelState& state) const;
    [[nodiscard]] Result<std::string> number_of_head(const std::string& member_uuid) const;
    Status wipe(const plan::WipeDm& a);
    Status wipe_remote(const plan::WipeRemote& a);
    /// Whether one that is to join an array takes a write, at the @p path of its metadata. Error:
    /// unavailable (not in time; the write is left alone).
    Status try_member(const std::string& path);
    /// The first I/O to a member of an array that is to start. Error: also unavailable (it hangs,
    /// and is left alone; @p edit has the device to itself until it ends).
    Status edit_superblock(const std::string& rmeta_uuid, Status (*edit)(const std::string& path));
    /// What has to be written to superblocks before an array gets this table; for any other device
    /// nothing.
    Result<SlowSteps::Step> preparing(const plan::CreateDm& a);
    Result<SlowSteps::Step> preparing(const plan::ReloadDm& a);
    /// @p device: that of @p a, with_numbers().
    Status reload_array(const plan::ReloadDm& a, const plan::DmDevice& device);
    /// @p device with a table in the kernel's words.
    Result<plan::DmDevice> with_numbers(const plan::DmDevice& device);
    /// Error: whatever is wrong with a disk. What else is missing is just not in there.
    Result<DeviceMap> devices_below(const plan::DmDevice& device);
    Status fail_all(const std::string& uuid);
    /// Before hosts can reach the device again, whichever daemon has told it to fail (L7). Empty:
    /// none.
    Status fail_none(const std::string& uuid);
    /// Of one that admits nothing. Error: unavailable, as above.
    Status drain(const std::string& gate);
    Status release_exported();
    void remember(const std::vector<BlockDevice>& labelled);
    /// The path of the disk with this label, which is read again: what is written to must be the
    /// disk that is meant, whatever was plugged meanwhile. A device that does not answer within
    /// LinuxDisks::kPatience counts for what it was.
    Result<std::string> path_of_disk(const std::string& disk_uuid);
    [[nodiscard]] Result<std::string> known_path(const std::string& disk_uuid) const;

    LinuxDisks disks_;
    DmClient dm_;
    ConfigFs config_fs_;
    NvmetConfigfs nvmet_;
    HeadConfigfs heads_;
    Initiator initiator_;
    SlowSteps superblocks_;  ///< of members that an array is to get, by path
    mutable Mutex mutex_;    ///< for the steps of a batch
    /// Disk uuid -> path, as last seen.
    std::multimap<std::string, std::string> disk_paths_ DNVME_GUARDED_BY(mutex_);
    /// By the dm uuid of the gate.
    std::map<std::string, Draining> draining_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::sys
