// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/fd.h"
#include "base/mutex.h"
#include "base/result.h"
#include "sys/backend/backend.h"
#include "sys/blockdev/disk_label.h"
#include "sys/blockdev/foreign.h"
#include "sys/dm/dm_client.h"

namespace dnvme::sys {

/// The Linux implementation of Disks: labels, signatures and device users.
class LinuxDisks final : public Disks {
  public:
    /// How long labelled() waits for devices. After that, a hung device (labelled or not) causes no
    /// further delay and keeps its last known state until it responds.
    static constexpr std::chrono::milliseconds kTimeout{5000};
    /// Minimum interval between test reads of a labelled disk. They are needed because a label may
    /// come from the page cache. labelled() does not wait for a test read; a later call reports its
    /// result.
    static constexpr std::chrono::milliseconds kTrialPause{2000};

    /// A disk is reported as hung if a test read takes longer than @p hung_after.
    explicit LinuxDisks(std::chrono::milliseconds timeout = kTimeout,
                        std::chrono::steady_clock::duration hung_after = DmClient::kHungAfter)
        : timeout_(timeout), hung_after_(hung_after) {}

    Result<BlockDevice> inspect(const std::string& path) override;
    Result<std::vector<BlockDevice>> labelled() override;
    Status write_label(const std::string& path, const std::string& disk_uuid,
                       const std::string& cluster_uuid) override;
    Status clear_label(const std::string& path, const std::string& disk_uuid) override;
    std::shared_ptr<RawDisk> raw(const BlockDevice& disk) override;
    Result<std::function<Status()>> prepare_discard(const BlockDevice& disk, std::uint64_t offset,
                                                    std::uint64_t length) override;
    Result<ForeignDevice> find_foreign(const v1::ForeignSource& source) override {
        return find_foreign_device(source);
    }
    Result<ForeignDevice> inspect_namespace(const v1::ForeignSource& source,
                                            const std::string& host_nqn) override {
        return inspect_foreign_namespace(source, host_nqn);
    }
    /// Whether labelled() would find the disk with this uuid at @p path. Reads no other device.
    bool is_at(const std::string& disk_uuid, const std::string& path);

  private:
    using Time = std::chrono::steady_clock::time_point;

    /// Test reads of one disk that bypass the page cache. At most one is in flight.
    struct Trial {
        std::future<std::string> reading;
        Time began;
        std::string fault_reason;  ///< see BlockDevice::fault_reason
        bool is_unresponsive = false;

        /// Collects the result of the last read, and starts the next one if it is due.
        void go_on(const std::string& path, Time::duration hung_after);
    };

    /// The asynchronous label read of one device.
    struct Probe {
        std::future<std::optional<BlockDevice>> reading;
        Time until;                        ///< deadline for the read
        std::optional<BlockDevice> found;  ///< result of the last completed read
        Trial trial;

        /// Starts a new read unless the previous one is still in flight.
        void begin(const std::string& name, std::chrono::milliseconds timeout);
        /// Waits until @p time for the read, and stores its result if it completes.
        void wait_until(Time time);
    };

    const std::chrono::milliseconds timeout_;
    const Time::duration hung_after_;
    Mutex mutex_;  ///< the steps of a batch run in parallel
    std::map<std::string, Probe> probes_ DNVME_GUARDED_BY(mutex_);  ///< by device name
};

/// Returns "major:minor" of the block device at @p path.
Result<std::string> device_number(const std::string& path);

/// Returns the names, as in /sys/class/block, of the devices that may have a dnvme label. It
/// excludes empty devices, RAM disks, dnvme's own devices, dnvme volumes that this node has
/// attached as a host, and nvme-mpath-ext heads with everything stacked on them. @p own lists known
/// dnvme devices, which are skipped without inspection. @p root differs from "/" only in tests.
std::vector<std::string> label_candidates(const std::set<std::string>& own,
                                          const std::string& root = "/");

}  // namespace dnvme::sys
