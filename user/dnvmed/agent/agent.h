// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/disk_stamps.h"
#include "agent/failover_clock.h"
#include "agent/found_disks.h"
#include "agent/isolation.h"
#include "agent/member_watch.h"
#include "agent/resumptions.h"
#include "agent/space_meter.h"
#include "agent/volume_index.h"
#include "agent/watch_filter.h"
#include "base/result.h"
#include "plan/desired/absent_thins.h"
#include "plan/desired/secrets.h"
#include "plan/planner/planner.h"
#include "store/records.h"
#include "sys/backend/backend.h"

namespace dnvme::daemon {

class FailureScopes;

/// Progress callback, called after each completed action. @p done counts from 1 to @p total.
using Progress =
    std::function<void(std::size_t done, std::size_t total, const std::string& action)>;

/// The result of one run of the agent's pipeline.
struct Outcome {
    /// Set if the run ended before any action, for example because the store or the kernel could
    /// not be read.
    std::optional<Error> broken;
    /// The error of each failure scope (agent/failure_scopes.h) whose actions did not all complete.
    std::map<std::string, Error> failed;
    /// By volume uuid: what the volume needs before it can serve I/O.
    std::map<std::string, std::string> down;
    /// By volume uuid: why the volume has not reached its full size.
    std::map<std::string, std::string> growing;
    /// By volume uuid: the missing members that are recorded as in-sync. The volume may still serve
    /// I/O.
    std::map<std::string, std::string> lacking;
    /// See plan::MemberDecisions::leased.
    std::set<std::string> leased;
    /// See plan::Desired::awaited.
    std::set<std::string> awaited;
    std::size_t done = 0;
    /// The longest delay until the next run, even without an event. Used to poll members.
    std::optional<std::chrono::milliseconds> again;
    /// Another run can make further progress, for example after a connect or a step of an owner
    /// change.
    bool goes_on = false;
    /// A volume has started to serve after an owner change. The requester waits for this report.
    bool has_served = false;
    /// The store revision on which the run was based.
    std::int64_t revision = 0;
    /// How the records that others wrote since the previous run affect this node.
    Relevance relevance = Relevance::none;
    /// True if identity_mismatch() is the reason for `broken`.
    bool is_misidentified = false;
    /// Set if the node has no devices and cannot load the modules that every volume needs. The run
    /// then changes only heads, and the node counts as offline.
    std::optional<Error> module_error{};
    /// See Recent::is_partial. The other fields describe the whole node nevertheless.
    bool is_partial = false;
    std::size_t planned = 0;  ///< the number of volumes that the run has planned

    /// True if nothing failed and no volume is down or growing.
    [[nodiscard]] bool settled() const {
        return !broken && failed.empty() && down.empty() && growing.empty();
    }
    /// Returns `broken` if it is set, else the error of the first failed scope in @p owners.
    [[nodiscard]] Status of(const std::vector<std::string>& owners) const;
};

/// Information that the caller already has, so that a run does not read it again.
struct Recent {
    const store::Loaded* records = nullptr;  ///< just read, with at least Agent::scope()
    std::optional<std::int64_t> written{};   ///< revision of the triggering request
    bool simulated_run = false;  ///< simulate() just ran; the machine is unchanged since
    /// Records of this revision are recent enough, if they include the writes of the agent.
    std::optional<std::int64_t> revision{};
    /// The caller knows of no change in the kernel, except through Agent::sees_members_change().
    /// The run may then plan only the changed and the unfinished volumes.
    bool is_partial = false;
};

/// A change of records that is not written yet.
struct Proposal {
    std::set<std::string> uuids;  ///< of the records that it changes
    std::function<void(model::Cluster&)> edit;
};

/// The probed state of this node, updated with the actions that completed since the probe.
struct ObservedState {
    FoundDisks disks;
    plan::PathDevices paths;
    plan::KernelState kernel;
};

/// A plan that was computed but not applied.
struct DryRun {
    std::vector<std::string> plan;  ///< one sentence for each action
    Outcome outcome;                ///< names the failure scopes that would be refused
};

/// v1::PoolUsage.snapshots by the uuid of the leg set.
using SnapshotUsage = std::map<std::string, std::vector<v1::PoolUsage::Thin>>;

/// A snapshot of the store and the local kernel, from which the views are built. The agent includes
/// the volumes of Agent::scope(). A value type.
struct Observation {
    std::string node;  ///< the node whose kernel was probed
    model::Cluster cluster;
    store::Statuses statuses;  ///< the statuses of all nodes
    FoundDisks disks;
    plan::KernelState kernel;
    plan::PathDevices paths;                              ///< block device of each path
    std::map<std::string, sys::HeadStatus> heads;         ///< by configfs directory
    std::map<std::string, std::string> down;              ///< see Outcome::down
    std::map<std::string, std::string> growing;           ///< see Outcome::growing
    std::map<std::string, v1::Resumption> resumptions{};  ///< by volume uuid
    std::set<std::string> lapsed{};                       ///< see MemberWatch::lapsed()
    std::set<std::string> spared{};                       ///< see MemberWatch::spared()
    std::map<std::string, v1::PoolSpace> space{};         ///< see SpaceMeter::all()
    SnapshotUsage snapshots{};                            ///< see Agent::measure_snapshots_with()
    Outcome last;                                         ///< result of the last run
    std::int64_t revision = 0;                            ///< of `cluster` and `statuses`
    /// `none` if the desired state was not computed.
    plan::SecretProgress secrets = plan::SecretProgress::none;
    std::string key_failure{};  ///< see Agent::use_keys()
};

/// Returns @p seen with the volumes and statuses of @p records, for a view of volumes on any node.
Observation with_records(Observation seen, store::Loaded records);

/// Reconciles the kernel state of this node with the store. State thread only.
class Agent {
  public:
    Agent(store::Store& store, sys::Kernel& kernel, plan::Settings settings,
          Clock clock = std::chrono::steady_clock::now)
        : store_(store),
          kernel_(kernel),
          settings_(std::move(settings)),
          clock_(std::move(clock)),
          members_(settings_.timeout, settings_.retry, clock_),
          isolation_(settings_.node, std::bind_front(&sys::Kernel::reaches_any, &kernel), clock_),
          resumptions_(kernel, clock_),
          space_(kernel, clock_),
          stamps_(store, kernel, settings_.node, clock_) {}

    [[nodiscard]] const std::string& node() const { return settings_.node; }
    [[nodiscard]] const plan::Settings& settings() const { return settings_; }

    /// Sets the callback that runs at the end of every reconcile().
    void on_outcome(std::function<void(const Outcome&)> listener) {
        listener_ = std::move(listener);
    }

    /// Sets the source of Observation::snapshots.
    void measure_snapshots_with(std::function<SnapshotUsage(const model::Cluster&)> source) {
        snapshot_usage_ = std::move(source);
    }
    /// Sets the cluster keys, and why they cannot be read or saved, if that is so. Until the first
    /// call, the node does not authenticate other nodes.
    void use_keys(std::shared_ptr<const keys::KeyRing> ring, std::string failure = "") {
        key_ring_ = std::move(ring);
        key_failure_ = std::move(failure);
    }
    /// Sets Cluster::key_ring, and updates Cluster::node_keys for this node.
    void note_keys(model::Cluster& cluster) const;
    /// See SpaceMeter::all().
    [[nodiscard]] const std::map<std::string, v1::PoolSpace>& space() const { return space_.all(); }

    /// Runs the pipeline, and repeats it a limited number of times while Outcome::goes_on is set.
    /// Stops early at Outcome::has_served. The records in @p recent are read again if the agent has
    /// written to the store since.
    Outcome reconcile(const Progress& progress = {}, const Recent& recent = {});
    /// Computes what reconcile() would do after @p proposal. Changes nothing. Recent::is_partial
    /// requires that the proposal changes only volumes and snapshots.
    Result<DryRun> simulate(const Proposal& proposal, const Recent& recent);
    /// Makes the next run plan all volumes.
    void require_full_run() { needs_full_run_ = true; }
    /// Reads the store and probes the kernel. See reconcile() for @p recent.
    Result<Observation> observe(const Recent& recent = {});
    /// Observes the volumes of @p records. If a run has just ended, reuses its state and probes
    /// only the members of these volumes again.
    Result<Observation> observe_outcome(store::Loaded records);
    /// The uuids of the volumes that were planned since note_reported(), including deleted ones.
    /// nullopt after a full run.
    [[nodiscard]] const std::optional<std::set<std::string>>& unreported() const {
        return unreported_;
    }
    /// observe_outcome() for unreported(). Returns nullopt if the caller must use observe().
    std::optional<Observation> observe_unreported();
    /// Like observe(), but uses @p records whatever their age. For use while the store is
    /// unreachable.
    Result<Observation> observe_with(store::Loaded records);
    /// The result of the last run.
    [[nodiscard]] const Outcome& last() const { return last_; }
    /// Whether the last run has read or written the change at @p revision.
    [[nodiscard]] bool knows(std::int64_t revision) const;
    /// Whether gates or arrays have changed since the start of the last run, or since the last
    /// call. Changes made by the run itself may also count.
    [[nodiscard]] bool sees_members_change();
    /// Whether local disks, paths or devices from other nodes have changed since the last run.
    [[nodiscard]] bool sees_devices_change();
    /// Whether this node has more than one portal.
    [[nodiscard]] bool has_portals() const;
    /// Whether most hosts of a volume have lost its open portal (plan/state/portals.h), or a local
    /// address was added or removed.
    [[nodiscard]] bool sees_hosts_move();
    /// Whether other software has changed devices or exports since the last run, or a preallocation
    /// has missed a step.
    [[nodiscard]] bool has_drifted(const Observation& seen) const;
    /// Updates Cluster::busy_port_offsets for this node from @p kernel.
    void note_busy_ports(model::Cluster& cluster, const plan::KernelState& kernel) const;
    /// See DiskStamps::poll().
    bool poll_stamps() { return stamps_.poll(); }
    /// See Resumptions::poll().
    bool poll_for_io() { return resumptions_.poll(); }
    /// How the records that were written since the last run affect this node.
    [[nodiscard]] Relevance relevance_of(const store::Loaded& records) const {
        return daemon::relevance_of(settings_.node, records_, records);
    }
    /// Notes that no change up to @p revision requires another run.
    void pass_over(std::int64_t revision) {
        if (!last_.broken) {
            last_.revision = revision;
        }
    }
    /// Notes that the status built from @p seen is being published.
    void note_reported(const Observation& seen) {
        members_.note_reported(seen.spared);
        unreported_.emplace();
    }
    /// The volumes that concern this node: those in which it takes part, and those that it has left
    /// since the last complete run.
    [[nodiscard]] const store::Scope& scope() const { return scope_; }
    /// The records of this node at the revision of the last run.
    [[nodiscard]] const store::Loaded& records() const { return records_; }
    /// The kernel state at the end of the last run.
    [[nodiscard]] const plan::KernelState& kernel() const { return seen_.kernel; }
    /// The disks that the last run found.
    [[nodiscard]] const FoundDisks& disks() const { return seen_.disks; }

  private:
    struct Round;
    class StepObserver;
    struct Step {
        const char* name;
        Status (Agent::*run)(Round& round);
    };

    /// The inputs of every volume's plan that are neither records nor in ObservedState.
    struct NodeInputs {
        std::set<std::string> offline{};
        std::set<std::string> isolated{};
        std::set<std::string> missing_disks{};
        std::set<std::string> unusable_disks{};
        std::map<std::string, std::set<std::uint32_t>> busy_port_offsets{};
        std::map<std::string, model::NodeKeys> node_keys{};
        std::shared_ptr<const keys::KeyRing> key_ring{};
        std::optional<std::set<std::string>> addresses{};
        bool takes_heads = false;

        bool operator==(const NodeInputs&) const = default;
    };

    Outcome run_pipeline(const Progress& progress, const Recent& recent);
    Status prepare(std::shared_ptr<Round>& round, Recent recent, const Proposal* proposal);
    Status run_steps(std::initializer_list<Step> steps, Round& round);
    [[nodiscard]] bool matches_dry_run(const Round& round) const;
    /// Runs the steps from probing the kernel to checking the plan.
    Status work_out(Round& round);
    [[nodiscard]] std::int64_t known_revision() const;
    Status load(Round& round);
    Status load_all(Round& round, std::int64_t revision);
    Status probe(Round& round);
    Status check_identity(Round& round);
    [[nodiscard]] bool must_load_modules(const Round& round) const;
    Status load_modules(Round& round);
    Status decide(Round& round);
    Status desire(Round& round);
    Status make_plan(Round& round);
    Status check(Round& round);
    Status apply(Round& round);
    Status record(Round& round);
    [[nodiscard]] std::optional<std::chrono::milliseconds> next_poll(const Round& round) const;

    // See agent_partial.cpp.
    [[nodiscard]] bool may_run_partially(const Round& round) const;
    Status load_part(Round& round, std::int64_t revision);
    Status check_inputs(Round& round);
    Status add_shared_objects(Round& round);
    Status check_partial_plan(Round& round);
    bool mark_unfinished(const std::string& name);
    void note_unfinished(const Round& round);
    void keep_part(Round& round);

    std::size_t fence(Round& round, const FailureScopes& owners, std::size_t first);
    std::size_t write(Round& round, const FailureScopes& owners, std::size_t first);
    void take(Round& round, const FailureScopes& owners, std::size_t first,
              const plan::Batch& batch);
    void take_alone(Round& round, const std::string& owner, std::size_t number);
    void note_resumption(const Round& round, const plan::Action& action);
    void note_access(const Round& round, const plan::Action& action);
    void note_lost_thin(Round& round, const plan::Action& action, const Error& why);
    void withdraw_absent_thins(Round& round);
    void fail_writes_to_full_pools(Round& round) const;
    FoundDisks find_disks(const std::vector<sys::BlockDevice>& labelled,
                          const model::Cluster& cluster);
    void decide_outdated_disks(Round& round);
    void note_failed_snapshots(Round& round);
    void end_stale_pauses();
    void keep(Round& round);
    void update_scope(const Round& round);
    bool poll_members();
    [[nodiscard]] bool has_fresh_state() const;
    Result<Observation> observe_round(Round& round);
    Result<Observation> show(Round& round);

    store::Store& store_;
    sys::Kernel& kernel_;
    const plan::Settings settings_;
    const Clock clock_;
    MemberWatch members_;
    Isolation isolation_;
    FailoverClock failover_clock_;
    Resumptions resumptions_;
    SpaceMeter space_;
    DiskStamps stamps_;
    std::function<SnapshotUsage(const model::Cluster&)> snapshot_usage_;
    std::set<std::string>
        stale_pauses_;  ///< dm uuids of frontends that failed snapshots left paused
    /// The thin devices that a running pool turned out to lack.
    std::set<plan::ThinId> lost_thins_;
    std::function<void(const Outcome&)> listener_;
    std::shared_ptr<const keys::KeyRing> key_ring_;
    std::string key_failure_;
    Outcome last_;
    store::Scope scope_{.nodes = {settings_.node}};
    bool was_member_ = false;                        ///< see identity_mismatch()
    bool has_modules_ = false;                       ///< load_modules() has succeeded
    store::Loaded records_;                          ///< from the last completed run
    ObservedState seen_;                             ///< from the same run
    std::chrono::steady_clock::time_point seen_at_;  ///< end of that run
    std::shared_ptr<Round> dry_run_;                 ///< last dry run, until the next run
    /// Revisions newer than records_, written by the agent or by a request that triggered a run.
    std::set<std::int64_t> own_writes_;

    VolumeIndex index_;                 ///< the claims of records_
    NodeInputs inputs_;                 ///< of the last completed run
    std::set<std::string> unfinished_;  ///< uuids of the volumes that the next run must plan
    sys::KernelPart stray_ports_;       ///< ports without a claim; they belong to every run
    bool needs_full_run_ = true;
    bool has_member_change_ = false;  ///< sees_members_change() has yet to report a change
    std::chrono::steady_clock::time_point last_full_run_;
    /// When a full run must poll volumes that are not in unfinished_, such as degraded ones.
    std::optional<std::chrono::steady_clock::time_point> poll_due_;
    std::optional<std::set<std::string>> unreported_;
};

}  // namespace dnvme::daemon
