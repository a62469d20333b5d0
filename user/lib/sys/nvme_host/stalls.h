// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "sys/os/config_fs.h"

namespace dnvme::sys {

/// Detects live connections on which no reads, or no writes, complete. Not thread-safe.
///
/// Linux resets such a connection after nvme_core.io_timeout, reconnects before any I/O has failed,
/// and retries forever. A connection that stalls a second time therefore gets a long
/// reconnect_delay, so that it behaves like a broken link after the timeout. A hung disk or a
/// holding leg causes only one stall, because the target serves no new connection until the old one
/// has drained.
///
/// After one connection has stalled twice, one stall suffices for other connections to the same
/// address, because each owner change creates new connections. This class never closes a
/// connection.
class Stalls {
  public:
    /// Interval between calls to poll().
    static constexpr std::chrono::seconds kPeriod{5};
    /// Number of periods without a completion that count as a stall. This is longer than a
    /// keep-alive failure and shorter than the default I/O timeout of 30 s. Periods are counted
    /// because the clock of a paused machine jumps.
    static constexpr int kPeriods = 3;
    /// Number of periods for which a stall is remembered after it ends.
    static constexpr int kMemory = 24;
    /// The long reconnect delay. It allows for I/O to fail and for timers::kFencingDelay after
    /// that.
    static constexpr std::chrono::seconds kDelay{30};

    /// @p sys is /sys except in tests.
    explicit Stalls(Path sys) : sys_(std::move(sys)) {}

    /// Sets the long delay on the connections of @p host_nqn that stall repeatedly, and resets it
    /// on all others, including those that a crashed daemon changed. Also restores kFastIoFail.
    /// Failed writes are retried in the next call. Returns the addresses of the connections that
    /// got the long delay in this call.
    std::set<std::string> poll(const std::string& host_nqn);

  private:
    /// Progress tracking for either reads or writes.
    struct Wait {
        /// completions at the last poll; nullopt: none in flight
        std::optional<std::uint64_t> done;
        int periods = 0;  ///< periods without a change of `done`
    };
    struct Disk {
        std::array<Wait, 2> waits;
        bool stalls = false;
        int remembers = 0;  ///< remaining periods for which the last stall is remembered
        std::optional<bool> is_delayed;  ///< nullopt: unknown
    };

    static void follow_waits(Disk& disk, const Path& block);
    /// Returns whether the disk belongs to @p host_nqn and stalls repeatedly or on a known bad
    /// link.
    bool follow(Disk& disk, const Path& block, const std::string& host_nqn);

    const Path sys_;
    std::map<std::string, Disk> disks_;     ///< by name
    std::map<std::string, int> bad_links_;  ///< address -> remaining periods
};

}  // namespace dnvme::sys
