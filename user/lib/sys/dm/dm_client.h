// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"
#include "sys/dm/dm_names.h"
#include "sys/dm/dm_task.h"
#include "sys/dm/fence_all.h"
#include "sys/os/read_cache.h"
#include "sys/os/slow_steps.h"

namespace dnvme::sys {

/// One entry of DmClient::list().
struct ListedDm {
    DmInfo info;
    std::vector<plan::DmTarget> table;  ///< live table; empty if there is none
    bool is_busy = false;               ///< DmClient::is_busy(), sampled before the other fields
};

/// The only interface to device-mapper. Tables use the kernel's format, with major:minor numbers.
/// Devices are addressed by uuid, so devices of other software are never touched.
class DmClient {
  public:
    using Clock = std::chrono::steady_clock;

    /// The default I/O timeout of Linux for NVMe disks.
    static constexpr std::chrono::seconds kHungAfter{30};

    /// @param hung_after how long I/O may be pending before its disk counts as hung
    explicit DmClient(Clock::duration hung_after = kHungAfter) : hung_after_(hung_after) {}

    /// Checks that device-mapper is usable, and creates missing device nodes. Errors: unavailable
    /// (the kernel has no device-mapper, or permission is denied).
    Status check();

    /// Lists all dnvme devices. Results are cached for a minute, or several minutes if there are
    /// many devices. External changes and open counts can be out of date by that long. If
    /// @p selects is set, lists only the devices whose dm uuid satisfies it.
    Result<std::vector<ListedDm>> list(const std::function<bool(const std::string&)>& selects = {});
    /// Errors: not_found.
    Result<DmInfo> info(const std::string& uuid);
    Result<std::vector<plan::DmTarget>> table(const std::string& uuid);
    /// Returns the table that is loaded but not live; empty if there is none. If the creation of
    /// the device is still running in the background, returns the pending table, whose devices it
    /// holds or will hold.
    Result<std::vector<plan::DmTarget>> inactive_table(const std::string& uuid);
    Result<std::vector<plan::DmTarget>> status(const std::string& uuid);
    /// Returns the parsed status of a gate. Errors: not_found, invalid (the device is not a gate).
    Result<DnvmeStatus> gate_status(const std::string& uuid);
    /// Returns the status of a thin pool or device. A pool does not respond during a commit, which
    /// blocks while a gate below holds I/O. Errors: unavailable (the pool did not respond in time).
    Result<std::vector<plan::DmTarget>> pool_status(const std::string& uuid);
    /// Returns the current open count, or 0 if the device is gone. Holders whose removal is running
    /// in the background are not counted; they wait for the devices below them to be removed or to
    /// respond. A background step on an array is not counted either.
    std::int32_t opens(const std::string& uuid);

    /// Creates, loads and resumes a device. On success the device node exists; on failure nothing
    /// is left. For a plan::DeviceKind::is_slow this is a slow step; see is_busy(). A device
    /// whose plan::DeviceKind::metadata is zero is created only with @p may_format.
    Status create(const plan::DmDevice& device, bool may_format = true);
    /// Loads a table, then suspends and resumes the device. On failure the old table stays live.
    /// The gate of a member or leg keeps its held I/O across the reload. A slow step; see
    /// is_busy().
    Status reload(const plan::DmDevice& device);
    /// Like reload(), but suspends first and runs @p meanwhile before the load, for changes that
    /// are unsafe while the device runs. @p before runs first in the same step, unless the device
    /// is already suspended, and may open the device. Additional error: conflict (a device number
    /// in the table has been reused).
    Status reload_stopped(
        const plan::DmDevice& device, SlowSteps::Step meanwhile,
        std::function<void()> before = [] {});
    /// Suspends and resumes a device, so that its target writes its metadata. A slow step; see
    /// is_busy().
    Status refresh(const plan::DmDevice& device);
    /// Resumes a device with its live table. A table that an interrupted reload loaded is
    /// discarded.
    Status resume(const std::string& uuid);
    /// Removes a device. Waits a few seconds if a scanner has it open. A slow step; see is_busy().
    Status remove(const std::string& uuid);
    /// Whether a slow step on the device was abandoned because of is_stuck() and is still running;
    /// see sys/os/slow_steps.h. No other slow step can start on the device until it ends.
    bool is_busy(const std::string& uuid) { return slow_.is_busy(uuid); }
    /// Sends a message to the target at sector 0. list() may not reflect a resulting table change,
    /// unless the device was created or changed since it was last listed.
    Status message(const std::string& uuid, const std::string& text);
    /// Sends a `drain` or `fence` message to a gate and returns its receipt.
    FenceResult ask_gate(const std::string& uuid, const std::string& text);
    /// Whether to stop waiting for I/O on this device that has been pending since @p since. True if
    /// a member or leg gate below it holds I/O, or if a disk hangs.
    bool is_stuck(const std::string& uuid, Clock::time_point since);
    /// Fences all gates concurrently; see sys/dm/fence_all.h. Returns one result per gate, in
    /// order.
    std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences);
    /// Like message(), for a thin pool, which commits its metadata before it replies. A slow step;
    /// see is_busy(). The error with the number @p tolerated counts as success.
    Status pool_message(const std::string& uuid, const std::string& text, int tolerated = 0);

  private:
    /// Returns nullopt if the device is gone or does not belong to dnvme.
    Result<std::optional<ListedDm>> inspect(const DmName& device);
    /// Drops the cache entry. Call this before changing the device.
    void forget(const DmInfo& device);
    /// Whether a member or leg gate among or below these devices holds I/O.
    bool is_any_held(const std::vector<dev_t>& devices);
    bool is_any_stuck(const std::vector<dev_t>& devices, Clock::time_point since);
    Status start(const plan::DmDevice& device, bool may_format);
    Status run_slowly(const DmInfo& device, SlowSteps::Step step);

    const Clock::duration hung_after_;
    SlowSteps slow_;
    SlowSteps pools_;  ///< pool status queries
    Mutex mutex_;
    /// The tables of devices whose creation is still running in the background, by uuid.
    std::map<std::string, std::vector<plan::DmTarget>> loading_ DNVME_GUARDED_BY(mutex_);
    /// Cache for list(), keyed by device number and name. A node can have thousands of devices, and
    /// the queries would dominate the cost of a probe.
    Memory<std::string, std::optional<ListedDm>> known_ DNVME_GUARDED_BY(mutex_){
        std::chrono::minutes(1)};
};

/// Returns the path of the device with this name.
std::string dm_path(const std::string& name);

}  // namespace dnvme::sys
