// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "agent/member_watch.h"
#include "dnvme/v1/status.pb.h"
#include "model/cluster.h"
#include "sys/backend/backend.h"

namespace dnvme::daemon {

/// Records the last steps of a failover timeline: when a frontend got its legs from another node,
/// when its hosts were notified, and when the first I/O completed. The times are kept in memory
/// only, so a restart of the daemon leaves gaps in the timeline. State thread only.
class Resumptions {
  public:
    Resumptions(sys::Kernel& kernel, Clock clock) : kernel_(kernel), clock_(std::move(clock)) {}

    /// Records that the frontend with dm uuid @p frontend has just got its legs. Hosts cannot reach
    /// it yet. @p offset_ms is added to its timestamps; see FailoverClock.
    void note(const v1::Volume& volume, const std::string& frontend, std::int64_t offset_ms = 0);
    /// Records that the port of @p frontend has just reported the ANA state "optimized". Also calls
    /// poll() periodically, because a run that resumes many frontends takes seconds.
    void note_optimized(const std::string& frontend);
    /// Checks for the first I/O of each resumed frontend. Returns whether to call it again soon. A
    /// frontend without I/O is no longer polled after one minute.
    bool poll();
    /// Drops the entries of volumes that are not in @p cluster.
    void keep(const model::Cluster& cluster);
    /// The timelines, by volume uuid.
    [[nodiscard]] const std::map<std::string, v1::Resumption>& all() const { return resumptions_; }

  private:
    struct Waiting {
        std::string frontend;
        std::uint64_t ios = 0;  ///< completed I/Os before the resumption
        std::chrono::steady_clock::time_point since;
        std::int64_t offset_ms = 0;
    };

    sys::Kernel& kernel_;
    const Clock clock_;
    std::map<std::string, v1::Resumption> resumptions_;
    std::map<std::string, Waiting> waiting_;  ///< by volume uuid
    std::chrono::steady_clock::time_point polled_at_;
};

}  // namespace dnvme::daemon
