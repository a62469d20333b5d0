// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "sys/config_fs.h"

namespace dnvme::sys {

/// Connections of a node that are live, and complete none of their reads or none of their writes.
///
/// Linux breaks such a connection after nvme_core.io_timeout, mends it before any I/O has failed,
/// and sends the same again, for ever. So one that stalls for the second time gets a long
/// reconnect_delay: after the time-out it then is as a link that is cut. A disk that hangs or a leg
/// that holds stalls it only once, since the target serves no new connection until the old one has
/// drained. Once one has stalled twice, the first time is enough for others to the same address:
/// each change of owner makes new ones. Nothing is broken here. For one thread.
class Stalls {
  public:
    /// From one look to the next.
    static constexpr std::chrono::seconds kPeriod{5};
    /// Without a completion, until it stalls: longer than a keep-alive takes to fail, and shorter
    /// than the default time-out of 30 s. Counted, since the clock of a machine that was paused
    /// jumps.
    static constexpr int kPeriods = 3;
    /// Periods for which a stall is remembered after its end.
    static constexpr int kMemory = 24;
    /// Enough for I/O to fail, and for plan::kHeadStart after that.
    static constexpr std::chrono::seconds kDelay{30};

    /// @p sys: /sys but in tests.
    explicit Stalls(Path sys) : sys_(std::move(sys)) {}

    /// Of the connections of @p host_nqn, sets the delay of those that stall again, and sets back
    /// that of all others, also after a daemon that has died. What cannot be written is tried again
    /// by the next look. Returns the addresses to which one has got the long delay now.
    std::set<std::string> look(const std::string& host_nqn);

  private:
    /// Of reads, or of writes.
    struct Wait {
        std::optional<std::uint64_t> done;  ///< requests, at the last look; nothing: none in flight
        int periods = 0;                    ///< for which that has been so
    };
    struct Disk {
        std::array<Wait, 2> waits;
        bool stalls = false;
        int remembers = 0;               ///< the stall before, for so many more periods
        std::optional<bool> is_delayed;  ///< nothing: not known
    };

    static void follow_waits(Disk& disk, const Path& block);
    /// Returns whether it is one of @p host_nqn that stalls again, or on a bad link.
    bool follow(Disk& disk, const Path& block, const std::string& host_nqn);

    const Path sys_;
    std::map<std::string, Disk> disks_;     ///< by name
    std::map<std::string, int> bad_links_;  ///< by address: for so many more periods
};

}  // namespace dnvme::sys
