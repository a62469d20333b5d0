// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "plan/action.h"
#include "plan/kernel_state.h"

namespace dnvme::plan {

/// For each step of a batch, which of those before it have to be done first.
using Batch = std::vector<std::vector<std::size_t>>;

/// Finds which steps of a plan may be taken at the same time. The kernel waits for a grace period,
/// or for a disk, with nearly everything that it does to a device, and the legs of a volume have
/// nothing to do with each other. Pure; refers to nothing.
///
/// Two steps stay in order if they touch the same device, or one that stands on what the other
/// touches; but devices that only stand on the same one are made side by side, and removed so. What
/// is more than making, changing and removing device-mapper devices, removing namespaces above
/// them, opening the port of a front that was taken over and connecting below those of a new
/// volume, stays where it is between all others.
class Batches {
  public:
    /// @p actual: what @p plan was made for.
    Batches(const std::vector<Action>& plan, const KernelState& actual);

    /// The longest batch from step @p first on; empty if that has to be taken alone.
    [[nodiscard]] Batch from(std::size_t first) const;

  private:
    /// For each step of the plan, by their places in it; nothing: it has to be taken alone.
    std::vector<std::optional<std::vector<std::size_t>>> after_;
};

}  // namespace dnvme::plan
