// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "activations.h"
#include "agent.h"
#include "backoff.h"
#include "config.h"
#include "coordinator.h"
#include "device_watch.h"
#include "dm_watch.h"
#include "event_log.h"
#include "event_sources.h"
#include "identity.h"
#include "operations/runner.h"
#include "operations/waiting.h"
#include "presence.h"
#include "relay.h"
#include "roll_call.h"
#include "scrubber.h"
#include "silence.h"
#include "stall_watch.h"
#include "state_thread.h"
#include "store_health.h"
#include "store_watch.h"
#include "sys/peers.h"

namespace dnvme::daemon {

/// What the state thread owns: store, kernel, agent and operations, and the next attempt after one
/// that did not settle everything. State thread only, but for constructor and destructor.
class Daemon {
  public:
    Daemon(const Config& config, bool simulated, Identity identity,
           std::unique_ptr<store::Store> store, std::unique_ptr<sys::Kernel> kernel,
           StateThread& thread);

    /// Takes this daemon's place among those on the store, then the first run of the agent; tells
    /// systemd that the node is ready, whatever came of it.
    void start();
    /// When the loop has ended: lets go all clients that wait, as the server waits for them.
    void stop();

    Agent& agent() { return agent_; }
    [[nodiscard]] const std::string& node() const { return config_.node; }
    /// What the store holds now. Any thread.
    Result<store::Loaded> records() { return store::load(impatient_); }
    Result<v1::Info> info();
    /// Also while the store does not answer.
    Result<v1::ClusterStatus> status();
    /// The hosts that are connected to this node now. Any thread but the state thread.
    Result<v1::HostConnections> list_host_connections();
    /// Carries a request out and tells @p sink how it ends, maybe later.
    void operate(const Planner& planner, bool dry_run, const std::shared_ptr<QueueSink>& sink);
    /// The same for any thread but the state thread, which waits for the end. The operation goes on
    /// when @p listener does not listen any more: @p planner must own what it needs.
    Status carry_out(Planner planner, bool dry_run, const Listener& listener);
    /// carry_out() for attach_volume(). Another node reports a newly busy TCP port only when the
    /// attach fails there, so the request is then repeated once with that knowledge.
    Status attach(const v1::AttachRequest& request, const Listener& listener);
    /// The way to the machines of other nodes. Any thread but the state thread.
    Relay& relay() { return relay_; }
    /// What happened in the cluster. Any thread.
    EventLog& events() { return events_; }
    /// Why the loop was stopped, if not because somebody asked for it.
    [[nodiscard]] const std::optional<Error>& refusal() const { return refusal_; }

  private:
    Presence::Listener presence_listener();
    StoreWatch::Listener watch_listener();
    void take_up_work();
    std::string why_not_in_place();
    void refuse(const Error& why);
    void records_changed(std::int64_t revision);
    void statuses_changed(std::int64_t revision, bool of_absent);
    void look_at_statuses();
    void store_recovered();
    void devices_changed();
    const store::Loaded* note_events(std::int64_t revision);
    void dm_changed();
    Status watch_hangups();
    void connections_ended();

    void after_run(const Outcome& outcome);
    void keep_name();
    void tell_of(const Outcome& outcome);
    void schedule(const Outcome& outcome);
    void reconcile_in(std::chrono::milliseconds delay);
    void follow_changes(const Observation& seen);
    void tell();
    void tell(const Observation& seen);
    void publish(v1::NodeStatus status, bool is_awaited = false);
    void tell_revision(std::int64_t revision);
    void listen();
    void tell_what_is_there(const std::optional<Observation>& seen);
    void tell_in(std::chrono::milliseconds delay);
    void look_for_io();
    void look_at_portals();
    void update_scrubs();
    void run_scrubs_in(std::chrono::milliseconds delay);

    const Config config_;
    const bool simulated_;
    const Silence silence_;
    StateThread& thread_;
    std::unique_ptr<store::Store> store_;
    std::unique_ptr<sys::Kernel> kernel_;
    StoreHealth health_;
    ObservedStore observed_;
    ImpatientStore impatient_;  ///< for the state thread
    Agent agent_;
    Operations operations_;
    Waiting waiting_;
    Backoff backoff_;
    Alarm retry_;
    Alarm next_tell_;
    std::chrono::steady_clock::time_point tell_at_;  ///< while that is set
    std::chrono::steady_clock::time_point told_at_;  ///< when it had last looked at all
    Alarm next_look_;
    Alarm next_portals_;
    Alarm next_listen_;
    Alarm next_statuses_;
    std::int64_t statuses_ = 0;  ///< the last one changed at this revision
    store::Statuses looked_at_;  ///< as look_at_statuses() has seen them last
    v1::NodeStatus told_;        ///< what the other daemons were told last
    /// What others have written since then, and may wait for this node with.
    Concern awaited_ = Concern::none;
    std::chrono::milliseconds look_took_{0};
    bool look_failed_ = false;  ///< the last one
    Activations activations_;
    DeviceWatch devices_;
    EventLog events_;
    std::optional<store::Loaded> noted_;  ///< up to where events have been noted
    DmWatch dm_;
    std::optional<sys::Hangups> hangups_;
    FdWatch hangup_watch_;
    RollCall roll_call_;
    Scrubber scrubber_;
    Alarm next_scrub_;
    bool in_place_ = false;
    std::optional<bool> name_is_kept_;  ///< what keep_name() has last written; none: nothing yet
    /// After the last run, in which nothing failed: see is_in_handover().
    bool hosts_wait_ = false;
    std::optional<Error> refusal_;
    // Their threads end first.
    Presence presence_;
    Coordinator coordinator_;
    StoreWatch watch_;
    StallWatch stalls_;
    Relay relay_;
};

}  // namespace dnvme::daemon
