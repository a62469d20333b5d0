// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ha/health_report.h"
#include "model/cluster.h"

namespace dnvme::daemon {

/// Decides when fenced frontends of active-active volumes are reinstated. Does no I/O, but keeps
/// timers.
///
/// A frontend is fenced when a host loses its path to it, or its node is lost. Each affected host
/// asks another frontend to confirm the fence, and gets that confirmation only while the frontend
/// is fenced (plan/policy/activation.h). So it stays fenced for timers::kReinstateDelay. It also
/// stays fenced while no data reaches its node, if its hosts have another frontend.
class FrontendChoice {
  public:
    using Time = std::chrono::steady_clock::time_point;

    /// The new records, for a compare-and-swap. Call periodically.
    std::vector<v1::Volume> reinstated(const model::Cluster& cluster, HealthReport health,
                                       Time now);
    /// Resets the timers. Call after a pause in the calls of reinstated().
    void forget() { views_.clear(); }

    /// Since when a frontend could be reinstated, in one epoch.
    struct View {
        std::uint64_t epoch = 0;
        Time since{};
    };

  private:
    std::map<std::string, View> views_;  ///< by volume UUID
};

/// The retiring frontends (v1::Volume.retires) whose records can be erased. Their fences are
/// complete, so the other frontends can confirm a fence without them (invariant 6).
std::vector<v1::Volume> retired_frontends(const model::Cluster& cluster);

}  // namespace dnvme::daemon
