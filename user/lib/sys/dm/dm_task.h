// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <libdevmapper.h>
#include <sys/types.h>

#include "base/result.h"
#include "plan/state/kernel_state.h"

namespace dnvme::sys {

/// The device information that a device-mapper ioctl returns.
struct DmInfo {
    std::string name;
    std::string uuid;
    std::string number;  ///< "major:minor"
    dev_t id = 0;        ///< device number as in stat(2)
    std::int32_t opens = 0;
    bool suspended = false;
};

/// One device-mapper ioctl and its udev cookie. An object is used once, by one thread. Different
/// threads may use different objects concurrently.
class DmTask {
  public:
    /// @p type is a DM_DEVICE_* value other than resume or remove. For these two, libdevmapper
    /// would queue node operations in a global list that has no lock.
    DmTask(int type, const std::string& name);
    /// Addresses the device by uuid. Device nodes are then created and removed only by udev.
    static DmTask by_uuid(int type, const std::string& uuid);
    /// Addresses the device by number. The number need not belong to a device-mapper device.
    static DmTask by_number(int type, dev_t number);

    [[nodiscard]] dm_task* get() const { return task_.get(); }
    DmTask& uuid(const std::string& uuid);
    DmTask& target(const plan::DmTarget& target);
    DmTask& message(std::uint64_t sector, const std::string& text);
    /// Prevents a status query from making a thin pool commit.
    DmTask& no_flush();
    /// Queries the table that is loaded but not live.
    DmTask& inactive_table();
    /// Runs the ioctl. If it creates or removes a device node, waits for udev. An error includes
    /// the messages of libdevmapper and the kernel log, which may contain lines from concurrent
    /// operations.
    Status run();

    /// The results. Valid after run().
    [[nodiscard]] Result<DmInfo> info() const;
    [[nodiscard]] std::vector<plan::DmTarget> targets() const;
    /// Returns the numbers of the devices that the live table holds.
    [[nodiscard]] std::vector<dev_t> below() const;
    /// Returns the target's response to a message. Empty if there is none.
    [[nodiscard]] std::string answer() const;

  private:
    struct Destroy {
        void operator()(dm_task* task) const { dm_task_destroy(task); }
    };
    explicit DmTask(int type);
    void require(int ok) { ready_ = ready_ && ok == 1; }
    [[nodiscard]] bool has_node() const;
    [[nodiscard]] bool is_question() const;

    int type_;
    bool ready_;  ///< all setup calls succeeded
    std::unique_ptr<dm_task, Destroy> task_;
};

/// Runs DM_DEVICE_TABLE or DM_DEVICE_STATUS without a flush. Errors name the device.
Result<std::vector<plan::DmTarget>> ask_targets(int type, const std::string& uuid);

}  // namespace dnvme::sys
