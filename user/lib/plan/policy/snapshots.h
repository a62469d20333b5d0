// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "plan/state/kernel_state.h"
#include "plan/state/steps.h"

/// Takes snapshots. Documentation/internals/snapshots.md describes the protocol. Pure.
///
/// Each owner pauses its frontends, creates the thin devices, and resumes only when all parts of
/// the group exist. The pauses then overlap, so the group shows a single point in time. An attempt
/// is never repeated: an owner that finds an interrupted attempt discards the group.
namespace dnvme::plan {

/// What a node can do about a snapshot of one volume in the current plan.
struct SnapshotReadiness {
    bool is_ready = false;  ///< the plan leaves its frontend and its thin devices as they are
    std::string obstacle;   ///< why it is not served; empty if it is, or if it only has to wait
};

struct SnapshotSteps {
    /// Ends the pauses that no snapshot needs any more. Other steps may wait for that I/O.
    std::vector<Action> first;
    /// The steps that advance or discard snapshots.
    std::vector<Action> last;
};

/// Returns the steps for the snapshots in progress in the leg sets that @p node owns.
SnapshotSteps snapshot_steps(const model::Cluster& cluster, const std::string& node,
                             const KernelState& actual,
                             const std::function<SnapshotReadiness(const v1::Volume&)>& readiness);

/// Whether @p node owns a leg set in which a snapshot is not complete.
bool has_snapshot_in_progress(const model::Cluster& cluster, const std::string& node);

}  // namespace dnvme::plan
