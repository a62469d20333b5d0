// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/result.h"
#include "model/cluster.h"
#include "plan/state/kernel_state.h"
#include "sys/transport/peers.h"

namespace dnvme::daemon {

/// Ends the connections to a dead node long before their keep-alive would time out, so that legs
/// continue without its members. State thread only.
///
/// A node is dead if its kernel acknowledges no TCP segment and its daemon is offline. A node with
/// a busy or hung disk does not meet the first condition. A node behind a partition does not meet
/// the second, so partitions are left to the keep-alive and the tie-breaker.
class SilentNodes {
  public:
    /// The interfaces to the machine and the store.
    struct Backend {
        std::function<Result<sys::PeerActivities>()> activities;
        std::function<Result<bool>(const std::string& node)> is_offline;
        /// Sends a liveness probe, which makes the node offline unless its daemon responds.
        std::function<Status(const std::string& node)> probe;
        /// Closes a connection and fails its I/O immediately.
        std::function<Status(const plan::Connection&)> abort;
    };

    explicit SilentNodes(Backend backend) : backend_(std::move(backend)) {}

    /// Checks the nodes to which @p actual has connections. Returns the delay until the next check
    /// is due, or nullopt if there is no such node.
    std::optional<std::chrono::milliseconds> poll(const model::Cluster& cluster,
                                                  const plan::KernelState& actual);

    /// The shortest delay between two checks.
    static constexpr std::chrono::milliseconds kPeriod{200};

  private:
    void handle_silence(const model::Cluster& cluster, const plan::KernelState& actual,
                        const std::string& address);

    const Backend backend_;
    std::set<std::string> probed_;  ///< addresses whose current silence has caused a probe
};

}  // namespace dnvme::daemon
