// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "agent/agent.h"
#include "operations/intent.h"
#include "runtime/operation_events.h"

namespace dnvme::daemon {

/// A request that is ready to be planned.
struct Planner {
    /// Builds the intent: a function from intent.h with its request bound.
    std::function<Result<Intent>(const Context&)> plan;
    /// The volumes that `plan` and the functions of its intent examine.
    store::Scope scope{.is_everything = true};
    /// Returns further uuids for the scope, which are found in the store. May be empty.
    std::function<std::set<std::string>(store::Store&)> find_names{};
    /// `plan` has no effects and owns its data, so it may also run after the records were written.
    bool is_pure = false;
};

/// Whether Operations::begin() has failed only because other changes were recorded first.
bool is_overtaken(const Error& error);
/// Whether a request has failed, and was rolled back, because a node or a member has just died.
/// Another attempt can succeed.
bool was_held_up(const Error& error);

/// A request whose records are written, and which waits for other nodes or for the leader.
struct Pending {
    Intent intent;
    store::Scope scope;  ///< of the request and its edits
    std::set<std::string> nodes;
    std::int64_t revision = 0;  ///< store revision that contains the records
    std::size_t steps = 0;      ///< number of steps in the plan
    bool is_applied = false;    ///< all nodes have reported success
    /// Returns Intent::without as it would have been with these statuses. May be empty.
    std::function<std::set<std::string>(const store::Statuses&)> spared{};
    bool awaits_member = false;  ///< a step on this node waits for a member that does not answer
};

/// Executes requests one at a time. It does not block while other nodes do their part. State thread
/// only.
class Operations {
  public:
    Operations(store::Store& store, sys::Kernel& kernel, Agent& agent, std::string node)
        : store_(store), kernel_(kernel), agent_(agent), node_(std::move(node)) {}

    /// Starts a request. Sends the plan, one step for each action and the resulting object to @p
    /// events. With @p dry_run, sends only the plan. Returns nullopt if the request is complete.
    /// Otherwise pass the result to poll() until that returns a status.
    Result<std::optional<Pending>> begin(const Planner& planner, bool dry_run, EventSink& events);
    /// Returns the result of a pending request, or nullopt if it is still in progress. With @p late
    /// the request has timed out, and a result is always returned. @p recent has the records of
    /// Pending::scope as read after the last relevant change; if it is null, they are read from the
    /// store.
    std::optional<Status> poll(Pending& pending, bool late, EventSink& events,
                               const store::Loaded* recent = nullptr);

    /// Reads the records for poll(). @p revision is as for store::load().
    Result<store::Loaded> load(const store::Scope& scope, std::int64_t revision) {
        return store::load(store_, scope, revision);
    }

  private:
    /// A request that is planned but not yet recorded.
    struct Prepared {
        store::Loaded loaded;
        Intent intent;
        store::Scope scope;            ///< see Pending::scope
        std::set<std::string> others;  ///< other nodes that take part
        std::vector<std::string> sentences;
    };
    Result<Prepared> prepare(const Planner& planner);
    Status simulate(Prepared& prepared);
    Result<std::int64_t> record(const Prepared& prepared, EventSink& events);
    decltype(Pending::spared) spared_nodes(const Planner& planner, store::Loaded loaded);
    std::optional<Status> check_nodes(Pending& pending, const store::Statuses& statuses) const;
    Result<std::optional<Pending>> carry_out(const Planner& planner, Prepared prepared,
                                             std::int64_t revision, EventSink& events);
    Status run_pre_commit_steps(const Intent& intent, std::size_t total, EventSink& events);
    Result<std::int64_t> write(const Intent& intent, const store::Loaded& loaded);
    Status reconcile(const Intent& intent, std::int64_t revision, EventSink& events);
    Error undo(const Intent& intent, const store::Scope& scope, const std::set<std::string>& others,
               Error error);
    Status revert_records(const Intent& intent, const store::Scope& scope);
    Result<std::optional<Pending>> resume(Intent intent, store::Scope scope);
    void forget_request(const Intent& intent);
    void forget_old_requests();
    /// Runs Intent::finish on @p records, if it is set.
    Status finish(const Intent& intent, const store::Loaded& records, EventSink& events);

    store::Store& store_;
    sys::Kernel& kernel_;
    Agent& agent_;
    const std::string node_;
    std::chrono::steady_clock::time_point next_forgetting_;
};

}  // namespace dnvme::daemon
