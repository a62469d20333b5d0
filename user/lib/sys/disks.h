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
#include "sys/disk_label.h"
#include "sys/doors.h"

namespace dnvme::sys {

/// The disks of this machine: labels, signatures, who uses what.
class LinuxDisks final : public Disks {
  public:
    /// How long labelled() waits for devices. One that hangs, be it ours or not, holds up nothing
    /// after that: it counts for what it was until it has answered.
    static constexpr std::chrono::milliseconds kPatience{5000};

    explicit LinuxDisks(std::chrono::milliseconds patience = kPatience) : patience_(patience) {}

    Result<BlockDevice> inspect(const std::string& path) override;
    Result<std::vector<BlockDevice>> labelled() override;
    Status write_label(const std::string& path, const std::string& disk_uuid,
                       const std::string& cluster_uuid) override;
    Status clear_label(const std::string& path, const std::string& disk_uuid) override;

  private:
    /// For the label of one device.
    struct Look {
        std::future<std::optional<BlockDevice>> reading;
        std::chrono::steady_clock::time_point until;  ///< it is waited for
        std::optional<BlockDevice> found;             ///< by the last one that has ended

        /// Takes what the reading has found, if it ends by then.
        void wait_until(std::chrono::steady_clock::time_point time);
    };

    std::chrono::milliseconds patience_;
    Mutex mutex_;                                                 ///< for the steps of a batch
    std::map<std::string, Look> looks_ DNVME_GUARDED_BY(mutex_);  ///< by name
};

/// The label at the start of the disk at @p path; nothing if there is none.
Result<std::optional<DiskLabel>> read_label(const std::string& path);

/// "major:minor" of the block device at @p path.
Result<std::string> device_number(const std::string& path);

/// Names of block devices, as under /sys/class/block, that may carry a label of ours: nothing
/// empty, no memory disk, none of our own devices, no volume of dnvme that this node has connected
/// as a host, no head of nvme-mpath-ext and nothing on one. @p own: names that are known to be
/// devices of ours, and not looked at. @p root: "/" but in tests.
std::vector<std::string> label_candidates(const std::set<std::string>& own,
                                          const std::string& root = "/");

}  // namespace dnvme::sys
