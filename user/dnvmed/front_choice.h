// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "store/statuses.h"

namespace dnvme::daemon {

/// Which fronts may serve again, of volumes that several controllers serve. Pure, but that it
/// remembers what it saw.
///
/// A front is shut when a host has lost it, or its node. That host, and every other one that has
/// lost it, asks a survivor whether nothing from there can land any more, and is told so only while
/// the front is shut (plan/activation.h). So it stays shut for a while; and for as long as no
/// blocks get to its node, if its hosts have another.
class FrontChoice {
  public:
    using Time = std::chrono::steady_clock::time_point;
    /// Hosts ask once a second.
    static constexpr std::chrono::seconds kQuiet{10};

    /// As they are to be recorded, by compare-and-swap. To be asked again and again.
    std::vector<v1::Volume> reopened(const model::Cluster& cluster, const store::Statuses& statuses,
                                     Time now);
    /// For who was not asked for a while.
    void forget() { views_.clear(); }

    /// Of one front that could serve, under one epoch.
    struct View {
        std::uint64_t epoch = 0;
        Time since{};
    };

  private:
    std::map<std::string, View> views_;  ///< by uuid of the volume
};

/// Fronts that were to go (v1::Volume.retires) and can be erased: a survivor that does not know of
/// them any more tells the truth when it says that nothing of another front can land (L6).
std::vector<v1::Volume> retired_fronts(const model::Cluster& cluster);

}  // namespace dnvme::daemon
