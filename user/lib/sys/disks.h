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
#include "sys/dm_client.h"
#include "sys/doors.h"

namespace dnvme::sys {

/// BlockDevice::trouble of one that does not answer. The leader acts on these words.
inline constexpr const char* kDiskHangs = "it does not answer";

/// The disks of this machine: labels, signatures, who uses what.
class LinuxDisks final : public Disks {
  public:
    /// How long labelled() waits for devices. One that hangs, be it ours or not, holds up nothing
    /// after that: it counts for what it was until it has answered.
    static constexpr std::chrono::milliseconds kPatience{5000};
    /// A label may come from the page cache. So labelled() also tries each disk that has one, at
    /// most so often, and does not wait for that: a later call tells how it went.
    static constexpr std::chrono::milliseconds kTrialPause{2000};

    /// @p hung_after: from when on a disk is said not to answer its trial.
    explicit LinuxDisks(std::chrono::milliseconds patience = kPatience,
                        std::chrono::steady_clock::duration hung_after = DmClient::kHungAfter)
        : patience_(patience), hung_after_(hung_after) {}

    Result<BlockDevice> inspect(const std::string& path) override;
    Result<std::vector<BlockDevice>> labelled() override;
    Status write_label(const std::string& path, const std::string& disk_uuid,
                       const std::string& cluster_uuid) override;
    Status clear_label(const std::string& path, const std::string& disk_uuid) override;
    /// Whether labelled() would find the disk with this uuid at @p path; reads no other device.
    bool is_at(const std::string& disk_uuid, const std::string& path);

  private:
    using Time = std::chrono::steady_clock::time_point;

    /// Reads of one disk past the page cache, one at a time.
    struct Trial {
        std::future<std::string> reading;
        Time began;
        std::string trouble;  ///< as BlockDevice::trouble

        /// Takes what came of the last one, and begins the next if it is time.
        void go_on(const std::string& path, Time::duration hung_after);
    };

    /// For the label of one device.
    struct Look {
        std::future<std::optional<BlockDevice>> reading;
        Time until;                        ///< it is waited for
        std::optional<BlockDevice> found;  ///< by the last one that has ended
        Trial trial;

        /// Reads anew, unless the last reading is still under way.
        void begin(const std::string& name, std::chrono::milliseconds patience);
        /// Takes what the reading has found, if it ends by then.
        void wait_until(Time time);
    };

    const std::chrono::milliseconds patience_;
    const Time::duration hung_after_;
    Mutex mutex_;                                                 ///< for the steps of a batch
    std::map<std::string, Look> looks_ DNVME_GUARDED_BY(mutex_);  ///< by name
};

/// "major:minor" of the block device at @p path.
Result<std::string> device_number(const std::string& path);

/// Names of block devices, as under /sys/class/block, that may carry a label of ours: nothing
/// empty, no memory disk, none of our own devices, no volume of dnvme that this node has connected
/// as a host, no head of nvme-mpath-ext and nothing on one. @p own: names that are known to be
/// devices of ours, and not looked at. @p root: "/" but in tests.
std::vector<std::string> label_candidates(const std::set<std::string>& own,
                                          const std::string& root = "/");

}  // namespace dnvme::sys
