// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "agent/agent.h"
#include "agent/disk_trimmer.h"
#include "agent/scrubber.h"
#include "agent/space_returner.h"
#include "healing/recorder.h"
#include "inspector/pool_checker.h"
#include "inspector/pool_inspector.h"
#include "runtime/config.h"
#include "tasks/runner.h"

namespace dnvme::daemon {

/// Gives the task runner the background work on the legs that this node owns: scrubs, measurements
/// of snapshots, checks and repairs of pools, and the return of space. State thread only.
class PoolWork {
  public:
    /// All references must outlive this object. @p records are the newest ones of this node: those
    /// of the agent lack what its last run has written.
    PoolWork(store::Store& store, sys::Kernel& kernel, TaskRunner& runner, const Agent& agent,
             const std::optional<store::Loaded>& records, std::shared_ptr<DamageInbox> damage,
             bool simulated, const Config& config);

    /// These two follow a change of the records or devices. The records must be set.
    void update_scrubs();
    void update_inspections();

    /// Whether a tool may hold a device open.
    [[nodiscard]] bool is_busy() const { return inspector_.is_busy() || checker_.is_busy(); }
    /// Ends the tools whose pools are not in @p cluster.
    void cancel_obsolete(const model::Cluster& cluster);
    SnapshotUsage usage(const model::Cluster& cluster) { return inspector_.usage(cluster); }
    /// Errors: conflict (repeat the query).
    Result<v1::PoolAnswer> answer(const v1::PoolQuery& query);

  private:
    Result<v1::PoolAnswer> measure_pools(const std::string& leg_set);

    sys::Kernel& kernel_;
    TaskRunner& runner_;
    const Agent& agent_;
    const std::optional<store::Loaded>& noted_;
    Scrubber scrubber_;
    PoolInspector inspector_;
    PoolChecker checker_;
    SpaceReturner returner_;
    DiskTrimmer trimmer_;
};

}  // namespace dnvme::daemon
