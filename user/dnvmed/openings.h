// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "dnvme/v1/status.pb.h"
#include "member_watch.h"
#include "model/cluster.h"
#include "sys/doors.h"

namespace dnvme::daemon {

/// Remembers when fronts got their legs from another node, when hosts were told, and when they had
/// their first I/O done: the end of a failover. What it forgets when the daemon ends is missing
/// from the timeline. State thread only.
class Openings {
  public:
    Openings(sys::Kernel& kernel, Clock clock) : kernel_(kernel), clock_(std::move(clock)) {}

    /// The front with this dm uuid has its legs since now; no host reaches it yet.
    /// @p offset_ms is added to its timestamps; see FailoverClock.
    void note(const v1::Volume& volume, const std::string& front, std::int64_t offset_ms = 0);
    /// The port of that front has just told its hosts that it is optimized. Now and then it looks
    /// for the I/O of those before it: a run that opens many takes seconds.
    void note_optimized(const std::string& front);
    /// Looks for I/O where there was none. Returns whether to look again soon: after a minute
    /// without any nobody looks any more.
    bool look();
    /// Forgets volumes that are gone.
    void keep(const model::Cluster& cluster);
    /// By the volume's uuid.
    [[nodiscard]] const std::map<std::string, v1::Opening>& all() const { return openings_; }

  private:
    struct Waiting {
        std::string front;
        std::uint64_t ios = 0;  ///< done before
        std::chrono::steady_clock::time_point since;
        std::int64_t offset_ms = 0;
    };

    sys::Kernel& kernel_;
    const Clock clock_;
    std::map<std::string, v1::Opening> openings_;
    std::map<std::string, Waiting> waiting_;  ///< by the volume's uuid
    std::chrono::steady_clock::time_point looked_;
};

}  // namespace dnvme::daemon
