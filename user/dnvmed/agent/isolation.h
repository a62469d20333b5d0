// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "agent/member_watch.h"
#include "plan/state/kernel_state.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Detects whether this node has lost the network between the nodes (v1::NodeStatus::isolated). A
/// broken connection looks the same from both ends, so the node probes third nodes. The result is
/// an input of model::TieBreaker; no invariant depends on it. State thread only.
class Isolation {
  public:
    /// See sys::Kernel::reaches_any().
    using ReachabilityProbe = std::function<bool(const std::vector<v1::Portal>&)>;

    Isolation(std::string node, ReachabilityProbe probe_portal, Clock clock)
        : node_(std::move(node)),
          probe_portal_(std::move(probe_portal)),
          clock_(std::move(clock)) {}

    /// Updates the entry of this node in model::Cluster::isolated of @p records. Sends probes only
    /// while a connection in @p actual is broken or the previous probe failed.
    void poll(store::Loaded& records, const plan::KernelState& actual);
    /// Like poll(), but uses the result of the last probe.
    void note(model::Cluster& cluster) const;

  private:
    void ask(const store::Loaded& records);

    const std::string node_;
    const ReachabilityProbe probe_portal_;
    const Clock clock_;
    bool is_isolated_ = false;
    std::chrono::steady_clock::time_point known_until_{};
};

}  // namespace dnvme::daemon
