// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "store/records.h"
#include "sys/backend/backend.h"

namespace dnvme::daemon {

/// Decides when the pools that this node owns give space back to the disks, and records that. The
/// agent does the rest. See Documentation/internals/space.md. State thread only.
class SpaceReturner {
  public:
    using TimePoint = std::chrono::steady_clock::time_point;

    /// Space is returned when it has been unused for @p delay. With 0, it never is.
    SpaceReturner(store::Store& store, sys::Kernel& kernel, std::string node,
                  std::chrono::seconds delay)
        : store_(store), kernel_(kernel), node_(std::move(node)), delay_(delay) {}

    /// Examines the leg sets whose delay has passed. @p space has the readings of the SpaceMeter.
    /// Returns the delay until the next call, or nullopt if no pool has unused space.
    std::optional<std::chrono::milliseconds> run(const store::Loaded& records,
                                                 const std::map<std::string, v1::PoolSpace>& space,
                                                 TimePoint now);

  private:
    /// A period in which the pools of a leg set had unused space.
    struct Watch {
        TimePoint since;
        std::uint64_t first_used = 0;
        std::uint64_t most_used = 0;
        std::uint64_t usable = 0;  ///< a change of this starts the period again
    };

    void examine(const store::Loaded& records, const v1::Volume& volume, const Watch& watch,
                 TimePoint now);

    store::Store& store_;
    sys::Kernel& kernel_;
    const std::string node_;
    const std::chrono::seconds delay_;
    std::map<std::string, Watch> watches_;  ///< by the uuid of the leg set
    TimePoint next_{};
};

}  // namespace dnvme::daemon
