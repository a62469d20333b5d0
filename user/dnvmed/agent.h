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

#include "base/result.h"
#include "concerns.h"
#include "failover_clock.h"
#include "found_disks.h"
#include "isolation.h"
#include "member_watch.h"
#include "openings.h"
#include "plan/planner.h"
#include "store/records.h"
#include "sys/doors.h"

namespace dnvme::daemon {

class Owners;

/// Told of every action that was done, 1 to total.
using Progress =
    std::function<void(std::size_t done, std::size_t total, const std::string& action)>;

/// What one run of the pipeline came to.
struct Outcome {
    /// Set if it ended before any action: the store or the kernel could not be read.
    std::optional<Error> broken;
    /// Owner (see owners.h) of whom not everything was done -> why.
    std::map<std::string, Error> failed;
    /// Volume uuid -> what it waits for.
    std::map<std::string, std::string> down;
    /// Volume uuid -> what keeps it from having all of its size.
    std::map<std::string, std::string> growing;
    /// Volume uuid -> what it waits for of members that are recorded in-sync; it may serve.
    std::map<std::string, std::string> lacking;
    /// As in plan::MemberDecisions.
    std::set<std::string> leased;
    /// As in plan::Desired.
    std::set<std::string> awaited;
    std::size_t done = 0;
    /// When to look again at the latest, though nothing has happened: at members of legs.
    std::optional<std::chrono::milliseconds> again;
    /// Another run can build on what was done: a connection, say, or a step of a handover.
    bool goes_on = false;
    /// A volume serves since a change of its owner: whoever has asked for that waits to hear it.
    bool has_served = false;
    /// Of the store: what it held then is what this came of.
    std::int64_t revision = 0;
    /// What others have written since the run before means to this node.
    Concern concern = Concern::none;
    /// `broken` is set because of identity_mismatch().
    bool is_misidentified = false;

    /// Nothing failed and no volume waits for anything.
    [[nodiscard]] bool settled() const {
        return !broken && failed.empty() && down.empty() && growing.empty();
    }
    /// What kept the first of @p owners with a failure from being finished.
    [[nodiscard]] Status of(const std::vector<std::string>& owners) const;
};

/// What is known already: a run need not find it out again.
struct Recent {
    const store::Loaded* records = nullptr;  ///< read just now
    std::optional<std::int64_t> written{};   ///< revision of the request that this run is for
    bool rehearsed = false;  ///< as the last thing before, and the machine is as it was then
    bool follows = false;    ///< a run that has just ended: what it knew and wrote is new enough
};

/// How this node was found, and what was done to it since.
struct Sight {
    FoundDisks disks;
    plan::PathDevices paths;
    plan::KernelState kernel;
};

/// A plan that was not carried out.
struct Rehearsal {
    std::vector<std::string> plan;  ///< in words, a sentence for each action
    Outcome outcome;                ///< whose part of it would be refused
};

/// Everything that the views show, read at one moment. A value.
struct Observation {
    std::string node;  ///< whose kernel was read
    model::Cluster cluster;
    store::Statuses statuses;  ///< what all daemons say
    FoundDisks disks;
    plan::KernelState kernel;
    plan::PathDevices paths;                        ///< where the devices of paths are
    std::map<std::string, sys::HeadStatus> heads;   ///< by directory
    std::map<std::string, std::string> down;        ///< volume uuid -> what it waits for
    std::map<std::string, std::string> growing;     ///< volume uuid -> why it is not as large yet
    std::map<std::string, v1::Opening> openings{};  ///< by volume uuid
    std::set<std::string> lapsed{};                 ///< see MemberWatch::lapsed()
    std::set<std::string> spared{};                 ///< see MemberWatch::spared()
    Outcome last;                                   ///< of the last run
};

/// Reconciles this node's kernel to the store. State thread only.
class Agent {
  public:
    Agent(store::Store& store, sys::Kernel& kernel, plan::Settings settings,
          Clock clock = std::chrono::steady_clock::now)
        : store_(store),
          kernel_(kernel),
          settings_(std::move(settings)),
          clock_(std::move(clock)),
          members_(settings_.patience, settings_.retry, clock_),
          isolation_(settings_.node, std::bind_front(&sys::Kernel::reaches_any, &kernel), clock_),
          openings_(kernel, clock_) {}

    [[nodiscard]] const std::string& node() const { return settings_.node; }
    [[nodiscard]] const plan::Settings& settings() const { return settings_; }

    /// Called after every run, whoever asked for it.
    void on_outcome(std::function<void(const Outcome&)> listener) {
        listener_ = std::move(listener);
    }

    /// One run of the whole pipeline, or some more while each leads to the next, up to one that
    /// has_served. @p recent: records are read again all the same where the agent has written
    /// since.
    Outcome reconcile(const Progress& progress = {}, const Recent& recent = {});
    /// What reconcile() would do if the store held these records; does nothing.
    Result<Rehearsal> rehearse(store::Loaded records);
    /// @p recent: as for reconcile().
    Result<Observation> observe(const Recent& recent = {});
    /// The same for who wants to know what came of a run: if it has just ended, only members are
    /// looked at once more.
    Result<Observation> observe_outcome(const Recent& recent = {});
    /// The same with these records, however old they are, for when the store does not answer.
    Result<Observation> observe_with(store::Loaded records);
    /// Of the last run.
    [[nodiscard]] const Outcome& last() const { return last_; }
    /// Whether a change of the records at this revision is known already: read by the last run, or
    /// made by it.
    [[nodiscard]] bool knows(std::int64_t revision) const;
    /// Whether gates or arrays have changed since the last run began, or since this was asked last.
    /// What the run changed itself may count, too.
    [[nodiscard]] bool sees_members_change();
    /// The same of disks, and of the devices that come from other nodes.
    [[nodiscard]] bool sees_devices_change();
    /// Whether hosts can choose between portals of this node.
    [[nodiscard]] bool has_portals() const;
    /// Whether most of them have lost the one that is open for some volume (plan/portals.h), or an
    /// address has come or gone.
    [[nodiscard]] bool sees_hosts_move();
    /// Whether other software has changed devices or exports since the last run.
    [[nodiscard]] bool has_drifted(const Observation& seen) const;
    /// Updates Cluster::busy_port_offsets for this node from @p kernel.
    void note_busy_ports(model::Cluster& cluster, const plan::KernelState& kernel) const;
    /// See Openings::look().
    bool look_for_io() { return openings_.look(); }
    /// What was written since the last run.
    [[nodiscard]] Concern concern_of(const store::Loaded& records) const {
        return daemon::concern_of(settings_.node, records_, records);
    }
    /// Nothing up to this revision takes another run.
    void pass_over(std::int64_t revision) {
        if (!last_.broken) {
            last_.revision = revision;
        }
    }
    /// The status that was made of @p seen goes to the other daemons.
    void note_told(const Observation& seen) { members_.note_told(seen.spared); }
    /// Records of the last run.
    [[nodiscard]] const store::Loaded& records() const { return records_; }
    /// The kernel as that run has left it.
    [[nodiscard]] const plan::KernelState& kernel() const { return seen_.kernel; }
    /// The disks that it has found.
    [[nodiscard]] const FoundDisks& disks() const { return seen_.disks; }

  private:
    struct Round;
    class BatchOverseer;
    struct Step {
        const char* name;
        Status (Agent::*run)(Round& round);
    };

    Outcome run_pipeline(const Progress& progress, const Recent& recent);
    Status run_steps(std::initializer_list<Step> steps, Round& round);
    [[nodiscard]] bool is_rehearsed(const Round& round) const;
    /// All steps from the records to the plan.
    Status work_out(Round& round);
    Status load(Round& round);
    Status probe(Round& round);
    Status check_identity(Round& round);
    Status decide(Round& round);
    Status desire(Round& round);
    Status make_plan(Round& round);
    Status check(Round& round);
    Status apply(Round& round);
    Status record(Round& round);
    [[nodiscard]] std::optional<std::chrono::milliseconds> next_look(const Round& round) const;

    std::size_t fence(Round& round, const Owners& owners, std::size_t first);
    std::size_t write(Round& round, const Owners& owners, std::size_t first);
    void take(Round& round, const Owners& owners, std::size_t first, const plan::Batch& batch);
    void take_alone(Round& round, const std::string& owner, std::size_t number);
    void note_opening(const Round& round, const plan::Action& action);
    void note_access(const Round& round, const plan::Action& action);
    void keep(Round& round);
    Result<Observation> look(Round& round);
    Result<Observation> show(Round& round);

    store::Store& store_;
    sys::Kernel& kernel_;
    const plan::Settings settings_;
    const Clock clock_;
    MemberWatch members_;
    Isolation isolation_;
    FailoverClock failover_clock_;
    Openings openings_;
    std::function<void(const Outcome&)> listener_;
    Outcome last_;
    bool was_member_ = false;                        ///< as for identity_mismatch()
    store::Loaded records_;                          ///< of the last run that read them
    Sight seen_;                                     ///< by the same
    std::chrono::steady_clock::time_point seen_at_;  ///< when that one had ended
    std::shared_ptr<Round> rehearsed_;               ///< the last one, until the next run
    /// Revisions after that, made by the agent itself or by a request that it ran for.
    std::set<std::int64_t> own_writes_;
};

}  // namespace dnvme::daemon
