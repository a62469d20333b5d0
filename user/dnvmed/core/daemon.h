// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "agent/agent.h"
#include "cluster/feature_level.h"
#include "cluster/key_keeper.h"
#include "cluster/record_copier.h"
#include "cluster/registration.h"
#include "cluster/relay.h"
#include "cluster/store_health.h"
#include "cluster/store_watch.h"
#include "core/peer_monitor.h"
#include "core/pool_work.h"
#include "core/run_triggers.h"
#include "core/status_reporter.h"
#include "discovery/server.h"
#include "ha/activations.h"
#include "healing/repairer.h"
#include "leader/coordinator.h"
#include "monitors/heartbeat_monitor.h"
#include "monitors/stall_watch.h"
#include "operations/runner.h"
#include "operations/waiting.h"
#include "runtime/config.h"
#include "runtime/event_sources.h"
#include "runtime/identity.h"
#include "runtime/state_thread.h"
#include "runtime/wakeup.h"
#include "status/event_log.h"
#include "status/observations.h"
#include "store/catalog.h"
#include "sys/transport/peers.h"
#include "tasks/runner.h"
#include "tasks/task_store.h"

namespace dnvme::daemon {

/// Owns the store, the kernel backend, the agent and the operations, and connects them.
/// State thread only, except for the constructor, the destructor and the
/// methods that say otherwise.
class Daemon {
  public:
    Daemon(const Config& config, bool simulated, Identity identity,
           std::unique_ptr<store::Store> store, std::unique_ptr<sys::Kernel> kernel,
           StateThread& thread);

    /// Registers this daemon and starts the first run of the agent. Then notifies systemd that the
    /// daemon is ready, whatever the result.
    void start();
    /// Releases all waiting clients. Call this after the event loop has ended, because the gRPC
    /// server waits for its clients when it shuts down.
    void stop();

    Agent& agent() { return agent_; }
    [[nodiscard]] const std::string& node() const { return config_.node; }
    [[nodiscard]] bool is_simulated() const { return simulated_; }
    /// Reads the current records from the store. Any thread.
    Result<store::Loaded> records(const store::Scope& scope) {
        return store::load(fail_fast_, scope);
    }
    /// Any thread.
    TaskStore tasks() { return TaskStore(fail_fast_); }
    /// Implements HoldFeatureLevel. Any thread.
    Result<v1::FeatureLevel> hold_level(const v1::HoldFeatureLevelRequest& request) {
        return hold_feature_level(fail_fast_, request);
    }
    /// The records as they were last read. Any thread.
    const store::Catalog& catalog() { return *indexed_.catalog(); }
    /// Any thread except the state thread.
    Result<v1::Info> info();
    /// Chooses the volumes for a query. catalog() is up to date when it runs.
    using Selector = std::function<Result<store::Scope>()>;
    /// The present state of the selected volumes, with all changes that were acknowledged before
    /// the call. With @p may_reuse, the kernel is not probed if it was probed a moment ago and no
    /// record of this node has changed since. Any thread except the state thread.
    Result<Observation> observe(const Selector& select, bool may_reuse = false);

    struct Inspection {
        Observation seen;  ///< has the last known records if the store is unreachable
        v1::StoreView store;
    };
    /// Like observe() for all volumes, but also works while the store is unreachable.
    Result<Inspection> inspect();
    /// Like inspect(), but does not wait. Returns nullopt while the daemon starts. Any thread.
    std::optional<Inspection> last_inspection();
    /// Any thread.
    v1::StoreView store_view();
    /// Runs the health checks. Any thread.
    v1::ClusterStatus status(Inspection& inspection);
    /// The present I/O counters of this node. Does not use the state thread. Any thread.
    v1::NodeIo read_io();
    /// The number of open discovery connections. Any thread.
    [[nodiscard]] std::size_t discovery_connections() const { return discovery_.connections(); }
    /// Any thread.
    [[nodiscard]] const Observations& observations() const { return observations_; }
    /// The hosts that are currently connected to this node. Any thread except the state thread.
    Result<v1::HostConnections> list_host_connections();
    /// Executes a request and reports its progress and result to @p sink, possibly after returning.
    void operate(const Planner& planner, bool dry_run, const std::shared_ptr<QueueSink>& sink);
    /// Like operate(), but blocks until the request ends. Any thread except the state thread. The
    /// operation continues after @p listener returns false, so @p planner must own its data.
    Status carry_out(const Planner& planner, bool dry_run, const Listener& listener);
    /// carry_out() for attach_volume(). Another node reports a newly busy TCP port only when the
    /// attach fails there, so the request is retried once in that case.
    Status attach(const Planner& planner, bool dry_run, const Listener& listener);
    /// Answers for a leg set that this node owns. Errors: conflict (repeat the query). Any thread
    /// except the state thread.
    Result<v1::PoolAnswer> query_pool(const v1::PoolQuery& query);
    /// Reads the md superblock of a replica that this node serves. Errors: conflict (the replica is
    /// not served, or another host is not fenced yet), internal. Any thread except the state
    /// thread.
    Result<std::string> read_superblock(const v1::SuperblockQuery& query);
    /// Reads all disks of this machine that have a label, whatever their cluster. Any thread except
    /// the state thread.
    Result<std::vector<v1::DiskScan>> scan_disks();
    /// Between these two calls, the records of a transfer are in use. At other times, the daemon
    /// removes them. Errors: no_space (too many transfers). Any thread except the state thread.
    Status admit_transfer(const std::string& name);
    void dismiss_transfer(const std::string& name);
    /// The cluster keys of this node. Any thread except the state thread.
    Result<std::shared_ptr<const keys::KeyRing>> key_ring();
    /// Implements RotateClusterKey. Any thread except the state thread.
    Status rotate_key(bool dry_run, const Listener& listener);
    /// Forwards requests to other nodes. Any thread except the state thread.
    Relay& relay() { return relay_; }
    /// Is notified after each run of the agent while a volume of this node migrates. Any thread.
    Wakeup& migrations() { return migrations_; }
    /// The log of cluster events. Any thread.
    EventLog& events() { return events_; }
    /// The error that stopped the event loop. Not set after a requested stop.
    [[nodiscard]] const std::optional<Error>& refusal() const { return refusal_; }

  private:
    Registration::Listener registration_listener();
    StoreWatch::Listener watch_listener();
    Observations::Source observation_source();
    StatusReporter::Sources reporter_sources();
    void start_reconciling();
    std::string why_not_in_place();
    void refuse(const Error& why);
    void records_changed(std::int64_t revision);
    void statuses_changed(std::int64_t revision, bool of_absent);
    void poll_statuses();
    void store_recovered();
    void note_update(const store::Catalog::Update& update);
    const store::Loaded* note_records(std::int64_t revision);
    void serve_discovery();
    void copy_records();
    void add_own_problems(const Observation& seen, v1::NodeStatus& status) const;

    void after_run(const Outcome& outcome);
    void keep_name();
    void update_pool_work();
    void cancel_inspections(const std::vector<Edit>& edits);
    void update_keys(const store::Loaded& records);
    Result<std::string> wait_until_key_is_adopted();
    Status rewrap_all();

    const Config config_;
    const bool simulated_;
    const HeartbeatMonitor heartbeats_;
    StateThread& thread_;
    std::unique_ptr<store::Store> store_;
    std::unique_ptr<sys::Kernel> kernel_;
    StoreHealth health_;
    store::CatalogStore indexed_;
    ObservedStore observed_;
    FailFastStore fail_fast_;  ///< used by the state thread
    KeyKeeper keys_;
    std::mutex rotation_;  ///< held during rotate_key()
    Agent agent_;
    Operations operations_;
    Waiting waiting_;
    RunTriggers triggers_;
    Alarm next_statuses_;
    std::int64_t statuses_ = 0;        ///< revision of the last status change
    store::Statuses polled_statuses_;  ///< statuses at the last poll_statuses()
    Activations activations_;
    EventLog events_;
    /// The records of Agent::scope(). They are not read again for changes that concern other nodes.
    std::optional<store::Loaded> noted_;
    /// A full run may have narrowed Agent::scope(), so noted_ is not updated by changes alone.
    bool must_reload_noted_ = false;
    /// No record that concerns this node has changed after this revision.
    std::atomic<std::int64_t> last_own_change_ = 0;
    PeerMonitor peers_;
    TaskRunner runner_;
    const std::shared_ptr<DamageInbox> damage_ = std::make_shared<DamageInbox>();
    PoolWork pools_;
    StatusReporter reporter_;
    std::set<std::string> transfers_;  ///< names of the admitted transfers
    Wakeup migrations_;
    Observations observations_;
    std::atomic<bool> has_started_ = false;
    std::atomic<bool> in_place_ = false;
    std::optional<bool> name_is_kept_;  ///< last state that keep_name() wrote, if any
    std::optional<Error> refusal_;
    // Declared last, so that their threads end first.
    RecordCopier copier_;
    DamageRecorder damage_recorder_;
    Repairer repairer_;
    discovery::Server discovery_;
    Registration registration_;
    Coordinator coordinator_;
    StoreWatch watch_;
    StallWatch stalls_;
    Relay relay_;
};

}  // namespace dnvme::daemon
