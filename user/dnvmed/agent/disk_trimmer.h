// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/found_disks.h"
#include "placement/free_space.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Discards the space that becomes free on the disks of this node, so that an SSD learns of it.
///
/// Only space that this process has seen allocated is discarded, and only within one history of
/// the store. The space of members that a restored backup does not know therefore stays intact.
/// The discard is delayed, so that a deleted volume can be recovered. State thread only.
class DiskTrimmer {
  public:
    using TimePoint = std::chrono::steady_clock::time_point;

    /// Space is discarded when it has been free for one to two times @p delay. With 0, it never is.
    DiskTrimmer(sys::Disks& disks, std::chrono::seconds delay) : disks_(disks), delay_(delay) {}

    /// Notes the space that has become free, and starts the next discard. The arguments are from
    /// the latest run of the agent. Returns the delay until the next call, or nullopt if there is
    /// nothing to do before they change.
    std::optional<std::chrono::milliseconds> run(const store::Loaded& records,
                                                 const FoundDisks& found,
                                                 const plan::KernelState& kernel, TimePoint now);

  private:
    using Extents = std::vector<plan::placement::Extent>;  ///< sorted, without overlaps
    struct Disk {
        std::uint64_t size_bytes = 0;
        Extents free;     ///< at revision_
        Extents pending;  ///< the part of `free` that is not discarded yet
        Extents recent;   ///< the part of `pending` that has become free in this period
        Extents waiting;  ///< the same, for this period and the one before
    };

    void note(const store::Loaded& records, const FoundDisks& found);
    void end_period(TimePoint now);
    void start(const FoundDisks& found, const plan::KernelState& kernel);

    sys::Disks& disks_;
    std::chrono::seconds delay_;
    TimePoint period_end_{};
    std::map<std::string, Disk> by_uuid_;
    std::int64_t revision_ = 0;
    std::int64_t revision_base_ = 0;
    std::future<Status> running_;
    TimePoint started_{};
    TimePoint next_{};
};

}  // namespace dnvme::daemon
