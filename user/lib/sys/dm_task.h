// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <libdevmapper.h>
#include <sys/types.h>

#include "base/result.h"
#include "plan/kernel_state.h"

namespace dnvme::sys {

/// What one ioctl of device-mapper said about a device.
struct DmInfo {
    std::string name;
    std::string uuid;
    std::string number;  ///< "major:minor"
    dev_t id = 0;        ///< the same, as stat(2) has it
    std::int32_t opens = 0;
    bool suspended = false;
};

/// One ioctl of device-mapper, and the udev cookie that goes with it. Used once, by one thread.
/// Several threads may have one each.
class DmTask {
  public:
    /// @p type: DM_DEVICE_*, but none that resumes or removes: libdevmapper would note what it
    /// wants to do to the node in a list that it has for all threads, without a lock.
    DmTask(int type, const std::string& name);
    /// By uuid. Makes and removes no node, unless udev does.
    static DmTask by_uuid(int type, const std::string& uuid);
    /// By number, which may be that of a device that is not device-mapper's.
    static DmTask by_number(int type, dev_t number);

    [[nodiscard]] dm_task* get() const { return task_.get(); }
    DmTask& uuid(const std::string& uuid);
    DmTask& target(const plan::DmTarget& target);
    DmTask& message(std::uint64_t sector, const std::string& text);
    /// A question must not make a thin pool commit.
    DmTask& no_flush();
    /// Asks for the table that is loaded but not live.
    DmTask& inactive_table();
    /// Runs it; where the type makes or removes a node, waits until udev is done with it.
    /// The error carries libdevmapper's words and those of the kernel's log, where others that run
    /// at the same time may have a say.
    Status run();

    /// After run().
    [[nodiscard]] Result<DmInfo> info() const;
    [[nodiscard]] std::vector<plan::DmTarget> targets() const;
    /// Numbers of the devices that its live table holds.
    [[nodiscard]] std::vector<dev_t> below() const;
    /// What the target answered to a message; empty if it does not.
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
    bool ready_;  ///< every step of building it succeeded
    std::unique_ptr<dm_task, Destroy> task_;
};

/// The answer to DM_DEVICE_TABLE or DM_DEVICE_STATUS, without a flush. Errors name the device.
Result<std::vector<plan::DmTarget>> ask_targets(int type, const std::string& uuid);

}  // namespace dnvme::sys
