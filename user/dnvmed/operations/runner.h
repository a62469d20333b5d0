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

/// Builds the intent of a request: a function from intent.h with its request bound.
using Planner = std::function<Result<Intent>(const Context&)>;

/// A request whose records are written, and which waits for other nodes or for the leader.
struct Pending {
    Intent intent;
    std::set<std::string> nodes;
    std::int64_t revision = 0;          ///< store revision that contains the records
    std::size_t steps = 0;              ///< number of steps in the plan
    bool heard = false;                 ///< all nodes have reported success
    std::optional<Observation> seen{};  ///< the state at completion, if it was probed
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
    /// the request has timed out, and a result is always returned. @p recent has the records as
    /// read after the last relevant change; if it is null, they are read from the store.
    std::optional<Status> poll(Pending& pending, bool late, EventSink& events,
                               const store::Loaded* recent = nullptr);

  private:
    /// A request that is planned but not yet recorded.
    struct Prepared {
        store::Loaded loaded;
        Intent intent;
        std::set<std::string> others;  ///< other nodes that take part
        std::vector<std::string> sentences;
    };
    Result<Prepared> prepare(const Planner& planner);
    Status simulate(Prepared& prepared);
    Result<std::int64_t> record(const Prepared& prepared, EventSink& events);
    Result<std::optional<Pending>> carry_out(Prepared prepared, std::int64_t revision,
                                             EventSink& events);
    Status run_pre_commit_steps(const Intent& intent, std::size_t total, EventSink& events);
    Result<std::int64_t> write(const Intent& intent, const store::Loaded& loaded);
    Status reconcile(const Intent& intent, std::int64_t revision, EventSink& events);
    Error undo(const Intent& intent, const std::set<std::string>& others, Error error);
    Status take_back(const Intent& intent);
    Result<std::optional<Pending>> resume(Intent intent);
    void forget_request(const Intent& intent);
    void forget_old_requests();
    /// Runs Intent::finish, if it is set, and returns the observation that it used.
    Result<std::optional<Observation>> finish(const Intent& intent, EventSink& events,
                                              const Recent& recent = {});

    store::Store& store_;
    sys::Kernel& kernel_;
    Agent& agent_;
    const std::string node_;
    std::chrono::steady_clock::time_point next_forgetting_;
};

}  // namespace dnvme::daemon
