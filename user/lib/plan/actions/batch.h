// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// For each step of a batch, the indices of the earlier steps that it depends on.
using Batch = std::vector<std::vector<std::size_t>>;

/// Finds the steps of a plan that can run in parallel. Almost every device operation waits for an
/// RCU grace period or a disk, and the legs of a volume are independent. Pure; keeps no references.
///
/// Two steps stay ordered if they touch the same device, or if one device is stacked on the other.
/// Devices that only share a lower device are created and removed in parallel.
///
/// Only these steps can be batched: creating, reloading and removing dm devices, removing the
/// namespaces above them, opening the port of a frontend after an owner change, and connecting the
/// members of a new volume. Every other step is a barrier.
class Batches {
  public:
    /// @p actual is the state for which @p plan was made.
    Batches(const std::vector<Action>& plan, const KernelState& actual);

    /// Returns the longest batch that starts at step @p first. Empty if that step must run alone.
    [[nodiscard]] Batch from(std::size_t first) const;

  private:
    /// The dependencies of each step, as indices into the plan. nullopt: the step must run alone.
    std::vector<std::optional<std::vector<std::size_t>>> after_;
};

}  // namespace dnvme::plan
