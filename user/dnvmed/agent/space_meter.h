// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "agent/member_watch.h"
#include "plan/state/kernel_state.h"
#include "sys/backend/backend.h"

namespace dnvme::daemon {

/// Reads how much space the pools and thin devices of this node use. A pool does not respond while
/// it commits, and a node may have thousands, so the reading gets a small share of the time. State
/// thread only.
class SpaceMeter {
  public:
    SpaceMeter(sys::Kernel& kernel, Clock clock) : kernel_(kernel), clock_(std::move(clock)) {}

    /// Reads the devices of @p actual if that is due. A round that takes too long is continued by
    /// the next call.
    void refresh(const plan::KernelState& actual);
    /// The latest readings, by dm uuid. See sys::Kernel::space_used().
    [[nodiscard]] const std::map<std::string, v1::PoolSpace>& all() const { return readings_; }

  private:
    sys::Kernel& kernel_;
    const Clock clock_;
    std::map<std::string, v1::PoolSpace> readings_;
    std::string last_;  ///< the dm uuid after which the next round continues
    std::chrono::steady_clock::time_point due_{};
};

}  // namespace dnvme::daemon
