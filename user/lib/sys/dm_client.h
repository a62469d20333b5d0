// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "plan/action.h"
#include "plan/kernel_state.h"
#include "sys/dm_names.h"
#include "sys/dm_task.h"
#include "sys/fence_all.h"
#include "sys/memory.h"
#include "sys/slow_steps.h"

namespace dnvme::sys {

/// A device as it is listed.
struct ListedDm {
    DmInfo info;
    std::vector<plan::DmTarget> table;  ///< the live one; empty if there is none
    bool is_busy = false;               ///< as DmClient::is_busy(), before the rest was asked
};

/// The one door to device-mapper. Tables are in the kernel's words, with major:minor.
/// Devices are addressed by uuid, so that one that is not ours is never touched.
class DmClient {
  public:
    using Clock = std::chrono::steady_clock;

    /// As long as Linux gives an NVMe disk.
    static constexpr std::chrono::seconds kHungAfter{30};

    /// @param hung_after  how long I/O is waited for, before its disk is taken to hang
    explicit DmClient(Clock::duration hung_after = kHungAfter) : hung_after_(hung_after) {}

    /// Also makes the nodes of devices that have none. Error: unavailable (no device-mapper in this
    /// kernel, or no right to use it).
    Status check();

    /// Every device whose uuid is one of ours. Remembered for a minute, of many for some: what
    /// somebody else changes of them, and how often they are open, is seen that much later.
    Result<std::vector<ListedDm>> list();
    /// Error: not_found.
    Result<DmInfo> info(const std::string& uuid);
    Result<std::vector<plan::DmTarget>> table(const std::string& uuid);
    /// The table that is loaded but not live; empty if there is none. Of a device whose creation
    /// was left alone, the one that it waits to get: it holds what that names, or will.
    Result<std::vector<plan::DmTarget>> inactive_table(const std::string& uuid);
    Result<std::vector<plan::DmTarget>> status(const std::string& uuid);
    /// The same of a gate. Errors: not_found, invalid (it is no gate).
    Result<DnvmeStatus> gate_status(const std::string& uuid);
    /// The same of a thin pool, which does not answer while it commits, and so for as long as a
    /// gate below it holds. Error: unavailable (it is not waited for).
    Result<std::vector<plan::DmTarget>> pool_status(const std::string& uuid);
    /// How often it is open now, but for devices whose removal was left alone: they wait for what
    /// is below them to be taken down, or to answer. Nor does a step count that was left alone
    /// with an array. 0: it is gone.
    std::int32_t opens(const std::string& uuid);

    /// Creates, loads, resumes; a failure leaves nothing. On success the node is there. For a thin
    /// pool or volume a slow step, see is_busy().
    Status create(const plan::DmDevice& device);
    /// Loads, suspends, resumes; a failure leaves the old table, live. What the gate of a member
    /// or of a leg holds it holds with its new table. A slow step, see is_busy().
    Status reload(const plan::DmDevice& device);
    /// The same, but suspends first and does @p meanwhile before it loads: for what must not change
    /// while the device runs. Error: also conflict (a number in the table is another device's by
    /// then). @p before is done in the same step unless it is suspended already, and may open it.
    Status reload_stopped(
        const plan::DmDevice& device, SlowSteps::Step meanwhile,
        std::function<void()> before = [] {});
    /// Suspends and resumes: its target writes down what it knows. A slow step, see is_busy().
    Status refresh(const plan::DmDevice& device);
    /// Of two tables, one live and one that an interrupted reload loaded, the live one stays.
    Status resume(const std::string& uuid);
    /// Waits a few seconds for a scanner that has it open. A slow step, see is_busy().
    Status remove(const std::string& uuid);
    /// Whether a slow step was left alone, because it is_stuck(), and goes on: see
    /// sys/slow_steps.h. Until it ends there is no other one for the device.
    bool is_busy(const std::string& uuid) { return slow_.is_busy(uuid); }
    /// To the target at sector 0. What that changes of a table list() need not see, unless the
    /// device was made or changed since it was listed last.
    Status message(const std::string& uuid, const std::string& text);
    /// The same with `drain` or `fence`, and what the gate answers.
    FenceResult ask_gate(const std::string& uuid, const std::string& text);
    /// Whether to wait no longer for I/O of this device, as was done @p since: a gate of a member
    /// or of a leg holds anywhere below it, or a disk hangs.
    bool is_stuck(const std::string& uuid, Clock::time_point since);
    /// Fences gates, all at once: see sys/fence_all.h. One result per gate, in order.
    std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences);
    /// A thin volume that is there already is success.
    Status create_thin(const std::string& pool_uuid, std::uint32_t thin_id);

  private:
    /// Nothing if it is not ours, or gone.
    Result<std::optional<ListedDm>> look_at(const DmName& device);
    /// To be called before the device is changed.
    void forget(const DmInfo& device);
    /// Whether a gate of a member or of a leg holds, among these devices or below them.
    bool is_any_held(const std::vector<dev_t>& devices);
    bool is_any_stuck(const std::vector<dev_t>& devices, Clock::time_point since);
    Status start(const plan::DmDevice& device);
    Status run_slowly(const DmInfo& device, SlowSteps::Step step);

    const Clock::duration hung_after_;
    SlowSteps slow_;
    SlowSteps pools_;  ///< that are asked
    Mutex mutex_;
    /// By uuid: tables of the devices whose creation was left alone.
    std::map<std::string, std::vector<plan::DmTarget>> loading_ DNVME_GUARDED_BY(mutex_);
    /// By number and name. A node has thousands, and to ask for one takes longer than all else that
    /// is done with the answer.
    Memory<std::string, std::optional<ListedDm>> known_ DNVME_GUARDED_BY(mutex_){
        std::chrono::minutes(1)};
};

/// The path at which a device with this name is found.
std::string dm_path(const std::string& name);

}  // namespace dnvme::sys
