// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>

#include "sys/peers.h"

namespace dnvme::sys {

/// When an export can be cut. Linux overlooks the end of a connection while it sets up a
/// controller: that one waits a minute for an answer then, or is "live" for ever and fails what it
/// gets. So a host that is just connecting is waited for. Pure; for one thread.
class Settling {
  public:
    using Time = std::chrono::steady_clock::time_point;

    /// How long nvmet-mpath-ext lets a Connect wait for the end of the host's connection before
    /// (WAIT_MS in its reconnect.c). Cuts that follow each other wait for answers only once.
    static constexpr std::chrono::milliseconds kAnswer{3000};
    /// From the Connect of an admin queue to that of the next queue, when nothing tells of a host.
    static constexpr std::chrono::milliseconds kBetweenQueues{250};

    /// @p time: how long a host may take from its last Connect command to a live controller.
    /// All hosts of a port together get twice that.
    explicit Settling(std::chrono::milliseconds time) : time_(time) {}

    /// A port is to be cut.
    void begin(Time now);
    /// Whether to look at it again first.
    [[nodiscard]] bool waits_for(const Connecting& hosts, Time now);

  private:
    const std::chrono::milliseconds time_;
    Time last_look_{};
    std::optional<Time> answers_due_;  ///< of these cuts, from the first that waits for one
    Time quiet_at_{};                  ///< of this one, if nothing more is seen
    Time end_{};                       ///< at the latest
};

}  // namespace dnvme::sys
