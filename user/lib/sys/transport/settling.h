// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>

#include "sys/transport/peers.h"

namespace dnvme::sys {

/// Decides when an export can be cut. A Linux host misses the end of a connection while it sets up
/// a controller. The controller then waits a minute for a response, or stays "live" forever and
/// fails all I/O. The cut therefore waits for hosts that are connecting. Pure; not thread-safe.
class Settling {
  public:
    using Time = std::chrono::steady_clock::time_point;

    /// How long nvmet-mpath-ext delays a response while the host's previous connection ends
    /// (WAIT_MS in its reconnect.c). Consecutive cuts share one such wait.
    static constexpr std::chrono::milliseconds kAnswer{3000};
    /// How long a port must show no connecting host. The next one may be about to start.
    static constexpr std::chrono::milliseconds kQuiet{250};

    /// @p time is how long a connecting host may pause between two commands. The limit for all
    /// hosts of a port together is twice that. Unidentified connections may be a stranger's, so
    /// they get @p time only once for consecutive cuts.
    explicit Settling(std::chrono::milliseconds time) : time_(time) {}

    /// Starts the wait for a port that is about to be cut.
    void begin(Time now);
    /// Whether to poll the port again before cutting it.
    [[nodiscard]] bool waits_for(const Connecting& hosts, Time now);

  private:
    const std::chrono::milliseconds time_;
    Time last_poll_{};
    /// deadline for delayed responses, shared by consecutive cuts
    std::optional<Time> answers_due_;
    /// end of the wait for unidentified connections, shared by consecutive cuts
    std::optional<Time> identified_by_;
    Time quiet_at_{};  ///< end of this wait if no more activity is seen
    Time end_{};       ///< latest end of this wait
};

}  // namespace dnvme::sys
