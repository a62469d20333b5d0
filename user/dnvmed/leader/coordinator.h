// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "cluster/registration.h"
#include "ha/failover.h"
#include "ha/frontend_choice.h"
#include "ha/host_steering.h"
#include "ha/owner_choice.h"
#include "leader/clocks.h"
#include "rebalance/auto_rebuild.h"
#include "rebalance/drain.h"
#include "rebalance/space_moves.h"
#include "store/election.h"
#include "store/records.h"
#include "store/statuses.h"
#include "tasks/recorder.h"

namespace dnvme::daemon {

/// Steps that are recorded in one transaction.
struct Batch {
    std::vector<Step> steps;
    /// The volumes of the steps with their TCP ports, and the other volumes that need new ports.
    std::vector<v1::Volume> volumes;
};

/// Returns the leading @p steps that fit into one transaction. Skips and logs a step for which a
/// node has no free port.
Batch make_batch(const model::Cluster& recorded, std::vector<Step> steps);

/// The writes that give each node without a status an offline marker, and remove all other markers.
/// @p nodes has the names of all nodes with a record. Pure.
std::vector<store::Write> write_offline_markers(const std::set<std::string>& nodes,
                                                const store::Statuses& statuses,
                                                std::int64_t now_unix_s);

/// Takes part in the leader election, in a dedicated thread. While it is the leader, it:
/// - maintains the offline markers and detects clock skew;
/// - raises the feature level (cluster/feature_level.h);
/// - changes the owner of a volume whose node is lost (ha/failover.h), is being evacuated
///   (rebalance/drain.h) or is no longer the best choice (ha/owner_choice.h);
/// - runs node rebalances (rebalance/node_rebalance.h);
/// - reinstates fenced frontends (ha/frontend_choice.h);
/// - replaces lost and failing members (rebalance/auto_rebuild.h);
/// - moves members that lack space, and evens out the disks (rebalance/space_moves.h);
/// - gives checksums to older members (rebalance/conversion.h);
/// - stores the progress and the results of tasks (tasks/recorder.h).
class Coordinator {
  public:
    /// The leadership is bound to the lease of @p registration. @p replaces_owners enables
    /// automatic failover. A node that has been offline for @p offline counts as lost without
    /// further evidence; 0 disables this rule. For @p converts_all, see conversion_steps().
    Coordinator(store::Store& store, Registration& registration, std::string node,
                bool replaces_owners, OwnerChoice choice, std::chrono::seconds offline,
                AutoRebuild auto_rebuild, SpaceMoves space_moves, bool converts_all)
        : store_(store),
          registration_(registration),
          node_(std::move(node)),
          replaces_owners_(replaces_owners),
          offline_(offline),
          choice_(std::move(choice)),
          auto_rebuild_(std::move(auto_rebuild)),
          space_moves_(space_moves),
          converts_all_(converts_all) {}
    Coordinator(const Coordinator&) = delete;
    Coordinator& operator=(const Coordinator&) = delete;
    /// Resigns the leadership.
    ~Coordinator();

    void start();
    /// Wakes the leader to evaluate a change at once. Any thread.
    void poll();

  private:
    void run();
    void campaign(store::LeaseId lease);
    Status lead(store::Election& election, Clocks& clocks);
    Status reload(store::Loaded& records, const store::Scope& scope, std::int64_t revision);
    Status mark_offline_nodes(const store::Election& election, Clocks& clocks);
    Status survey(const store::Election& election, std::int64_t revision);
    void record_tasks(const store::Election& election);
    Status change_volumes(const store::Election& election, bool has_changed);
    Status replace_lost(const store::Election& election, std::vector<Takeover> found);
    Status move_parts(const store::Election& election, const Batch& batch);
    Status end_rebalancing(const store::Election& election, const std::vector<v1::Node>& nodes);
    Status move_volumes(const store::Election& election);
    Status erase_frontends(const store::Election& election, std::vector<v1::Volume> frontends);
    Status reinstate_frontends(const store::Election& election);
    /// Returns whether it has changed a record.
    Result<bool> steer_hosts(const store::Election& election);
    Status record(const store::Election& election, const store::Loaded& records,
                  const std::vector<v1::Volume>& volumes);
    bool wait(std::chrono::milliseconds at_most);

    store::Store& store_;
    Registration& registration_;
    const std::string node_;
    const bool replaces_owners_;
    const std::chrono::seconds offline_;
    /// The store is reachable, but this daemon cannot load the records, for example because their
    /// format is too new or the local disk is full. Another daemon must lead. Used only by thread_.
    bool is_blind_ = false;
    // Used only by thread_, while this daemon is the leader.
    store::Loaded lost_;         ///< the volumes of the offline nodes
    store::Loaded records_;      ///< all volumes, as of the last survey
    std::int64_t surveyed_ = 0;  ///< revision of the last survey that succeeded
    std::chrono::steady_clock::time_point next_survey_;
    OwnerChoice choice_;
    AutoRebuild auto_rebuild_;
    SpaceMoves space_moves_;
    const bool converts_all_;
    HostSteering steering_;
    FrontendChoice frontends_;
    TaskRecorder tasks_{store_};
    std::chrono::steady_clock::time_point next_tasks_;
    Mutex mutex_;
    CondVar wake_;
    bool stop_ DNVME_GUARDED_BY(mutex_) = false;
    bool probes_ DNVME_GUARDED_BY(mutex_) = false;
    std::thread thread_;
};

}  // namespace dnvme::daemon
