// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ha/frontend_choice.h"
#include "machine.h"
#include "operations/runner.h"
#include "store/forwarding.h"

namespace dnvme::lives {

/// A machine with the agent and the operations of its daemon.
class Node final : private store::ForwardingStore {
  public:
    Node(std::string name, Network& network, Machine& machine, store::Store& store,
         daemon::Clock clock);

    /// Starts a daemon unless one is running.
    void start();
    /// Ends the daemon and drops its pending requests.
    void kill();
    void lose_power();
    /// Whether there is a daemon that reaches the store.
    [[nodiscard]] bool is_online() const { return agent_ != nullptr && reaches_store; }
    /// Whether the daemon is online and idle.
    [[nodiscard]] bool is_free() const { return is_online() && !is_busy; }

    /// These three need is_free(). The daemon dies in them after steps_to_live, if that is set.
    daemon::Outcome reconcile();
    Status ask(const daemon::Planner& planner);
    /// Polls the requests that wait for other nodes. With @p late, their timeout has expired.
    void look_at_requests(bool late);
    [[nodiscard]] bool has_requests() const { return !pending_.empty(); }
    /// The state that the daemon would report. Requires is_free().
    daemon::Observation observe() { return agent_->observe().value(); }

    const std::string name;
    Machine& machine;
    bool reaches_store = true;
    bool is_paused = false;  ///< no I/O starts on this node
    bool is_busy = false;    ///< its daemon is between two steps
    std::optional<int> steps_to_live;
    std::function<void()> between_steps;
    v1::NodeStatus status;        ///< the last status that its daemon reported
    std::vector<Status> answers;  ///< of the requests that look_at_requests() has ended

  private:
    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override;
    Status step();
    std::optional<plan::ActivationAnswer> answer(const plan::ActivationCommand& command);
    void notice_kernel_events();
    void compare_plans();
    void work(const std::function<void()>& what);

    Network& network_;
    const daemon::Clock clock_;
    std::unique_ptr<daemon::Agent> agent_;
    std::unique_ptr<daemon::Operations> operations_;
    std::vector<daemon::Pending> pending_;
};

/// Four nodes with two disks each, a host, and their store. Everything runs in one thread, so runs
/// are reproducible. The agents, operations and leader decisions are the code of dnvmed.
class Cluster {
  public:
    Cluster(Protections protections, bool takes_heads, bool encrypts = false);

    store::Store& store() { return *store_; }
    [[nodiscard]] model::Cluster records() const;
    /// Writes the statuses of the online nodes to the store, and removes the others.
    void tell_statuses();
    /// Makes one decision of the leader. Returns whether there was one to make.
    bool lead();
    /// Writes through every frontend that hosts reach on @p node. Returns the uuids of the
    /// namespaces that have acknowledged the write.
    std::set<std::string> write(Node& node);
    /// Advances the clock beyond every timeout of the daemons.
    void let_time_pass();
    /// The cluster starts at level 1.
    void raise_feature_level();
    /// Counts the repairs so far in the records of their disks, as @p blocks each.
    void record_repairs(std::uint64_t blocks);
    /// Lets the pools that @p node owns return the space that has been unused for a long time.
    void return_space(Node& node);
    /// Notes a violation if a pool could write more to an in-sync member than that has room for.
    void check_limits();
    /// Makes the resumed attempts of flattens overdue.
    void age_attempts();

    /// The leader also converts volumes to checksums, and empties failing disks.
    bool does_upkeep = false;
    Network network;
    std::map<std::string, Node> nodes;  ///< by name

  private:
    void add_node(int number);
    void record(const store::Loaded& loaded, const std::vector<v1::Volume>& volumes);

    std::unique_ptr<store::Store> store_;
    std::chrono::steady_clock::time_point now_;
    daemon::FrontendChoice frontends_;
};

}  // namespace dnvme::lives
