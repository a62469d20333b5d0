// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "member_watch.h"
#include "plan/kernel_state.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Whether this node is the one that has lost the network between the nodes, as
/// v1::NodeStatus::isolated. A broken connection looks the same from both ends, and only a third
/// node tells them apart. For model::WinningSide; no law rests on it. State thread only.
class Isolation {
  public:
    /// As sys::Kernel::reaches_any().
    using Knock = std::function<bool(const std::vector<v1::Portal>&)>;
    /// For how long an answer counts: less than I/O takes to fail once its connection has broken.
    static constexpr std::chrono::seconds kAnswered{2};
    /// The same of none, for which the daemon has waited.
    static constexpr std::chrono::seconds kUnanswered{8};

    Isolation(std::string node, Knock knock, Clock clock)
        : node_(std::move(node)), knock_(std::move(knock)), clock_(std::move(clock)) {}

    /// Has model::Cluster::isolated of @p records say how it is with this node now. Knocks only
    /// while a connection in @p actual is broken, or nobody has answered the last time.
    void look(store::Loaded& records, const plan::KernelState& actual);

  private:
    void ask(const store::Loaded& records);

    const std::string node_;
    const Knock knock_;
    const Clock clock_;
    bool is_isolated_ = false;
    std::chrono::steady_clock::time_point known_until_{};
};

}  // namespace dnvme::daemon
