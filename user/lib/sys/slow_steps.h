// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <string>

#include "base/mutex.h"
#include "base/result.h"

namespace dnvme::sys {

/// What is said of a step that is stuck, or would be: unavailable.
tl::unexpected<Error> waits_for_member();

/// Steps that may wait for I/O which only the daemon can let go. A suspend waits for what is in
/// flight, and dm-raid reads the superblocks of all members while it gets a table; the gate of a
/// member that fails holds both until the daemon has decided about that member.
///
/// So each step has a thread of its own. One that is stuck is left alone there, and its caller goes
/// on as if a daemon had died in the middle of it and another had started. For any thread; no two
/// about the same device.
class SlowSteps {
  public:
    /// Owns all that it refers to: it may outlive its caller.
    using Step = std::function<Status()>;

    /// How long a step may take before anybody asks whether it is stuck.
    static constexpr std::chrono::milliseconds kPatience{1000};

    /// Runs @p step and returns what came of it. @p is_stuck is asked now and then while it runs.
    /// Error: unavailable (it is left alone, or an earlier one for this device still is).
    Status run(const std::string& device, Step step, const std::function<bool()>& is_stuck);
    /// Whether a step that was left alone still goes on, or one of a dead daemon (sys/orphans.h).
    [[nodiscard]] bool is_busy(const std::string& device);
    /// Whether any of this daemon does.
    [[nodiscard]] bool is_any_busy();

  private:
    Mutex mutex_;
    std::map<std::string, std::future<Status>> left_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::sys
