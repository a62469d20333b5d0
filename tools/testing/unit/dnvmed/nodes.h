// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "daemon.h"
#include "eventually.h"
#include "life.h"
#include "relayed.h"
#include "store/forwarding.h"
#include "sys/sim.h"

/// Several daemons in one process, each with a simulated machine, on one store.
namespace dnvme::daemon {

constexpr int kForever = std::numeric_limits<int>::max();

/// The way of one daemon to the store, which a test can cut.
class Line : public store::ForwardingStore {
  public:
    explicit Line(std::shared_ptr<store::Store> below, int steps_to_live = kForever)
        : ForwardingStore(*below),
          life(std::make_shared<Life>(steps_to_live)),
          below_(std::move(below)) {}

    /// Of the daemon: what it does in the kernel counts, too.
    const std::shared_ptr<Life> life;

    std::shared_ptr<std::atomic<bool>> cut = std::make_shared<std::atomic<bool>>(false);
    /// The records cannot be taken, though the store answers.
    std::atomic<bool> garbled = false;
    /// Nothing can be written.
    std::atomic<bool> full = false;

    Result<store::Snapshot> list_at_least(const std::string& prefix,
                                          std::int64_t revision) override;
    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override;
    std::unique_ptr<store::Watch> watch(const std::string& prefix,
                                        std::int64_t from_revision) override;
    Result<store::LeaseId> grant(std::chrono::seconds ttl) override;
    Status keep_alive(store::LeaseId lease) override;
    Status revoke(store::LeaseId lease) override;

  private:
    const std::shared_ptr<store::Store> below_;
};

/// The machine, which stays when its daemon is gone.
using Sim = std::shared_ptr<sys::Simulator>;

/// One daemon. Its end is orderly, as that of the process.
class TestNode {
  public:
    TestNode(const std::string& name, std::unique_ptr<Line> line, Sim sim,
             std::optional<Identity> identity = std::nullopt, std::uint32_t lease_s = 2);
    ~TestNode();
    /// Whoever waits in run() hears that it has gone; nothing else may be asked any more.
    void end();
    /// Whether somebody does.
    [[nodiscard]] bool is_asked() const { return is_asked_; }

    /// Runs one verb as a client would; what it said is in events then.
    template <class Request>
    Status run(Result<Intent> (*verb)(const Context&, const Request&), const Request& request) {
        return run([verb, request](const Context& context) { return verb(context, request); });
    }
    /// Runs a request that may need another machine, as a client would.
    grpc::Status relay(const v1::RelayedRequest& request);
    Status create_node(const std::string& of);
    Status create_disk(const std::string& path, const std::string& name);
    Status create_volume(const std::string& name, std::uint32_t standbys = 0,
                         v1::Redundancy redundancy = v1::REDUNDANCY_NONE);
    Status delete_volume(const std::string& name);
    Status activate(const std::string& volume, std::uint32_t controller, bool force = false);
    Status create_host(const std::string& name);
    Status attach(const std::string& volume, const std::string& host);
    Status detach(const std::string& volume, const std::string& host);

    /// In the state thread.
    template <class T>
    Result<T> ask(std::function<Result<T>(Daemon&)> question) {
        return thread_->ask<T>([this, &question] { return question(*daemon_); });
    }
    Observation observe();
    v1::ClusterStatus status();
    plan::KernelState kernel();
    void hurt(const std::function<void(sys::Simulator&)>& how);
    void cut(bool cut) { *cut_ = cut; }
    /// Until end().
    Line& line() { return line_; }
    void die_after(int steps) { life_->grant(steps); }
    /// It has done all that it had to live for, and does nothing more.
    [[nodiscard]] bool is_dead() const { return life_->is_dead(); }
    /// What the kernel's events do on a real machine.
    void look_around();
    /// A run of the agent, whatever has happened.
    void reconcile();
    /// A disk, and the event that tells of it.
    void plug(const std::string& path);
    /// With which it connects to other nodes.
    std::string nqn();
    [[nodiscard]] bool has_ended() const { return has_ended_; }
    /// Why the daemon ended by itself; waits for it.
    std::optional<Error> refusal();

    std::vector<v1::Event> events;

  private:
    Listener note_events();
    Status run(const Planner& planner);

    const Sim sim_;
    Line& line_;
    std::shared_ptr<std::atomic<bool>> cut_;
    const std::shared_ptr<Life> life_;
    std::unique_ptr<StateThread> thread_;
    std::unique_ptr<Daemon> daemon_;
    std::atomic<bool> is_asked_ = false;
    std::atomic<bool> has_ended_ = false;
    std::thread loop_;
};

using TestNodes = std::map<std::string, std::unique_ptr<TestNode>>;

/// The network between simulated machines: what one exports to another, that one can connect to.
class Wires {
  public:
    /// @p nodes, by name, must outlive it; daemons may come and go.
    explicit Wires(const TestNodes& nodes) : nodes_(nodes) {}

    /// eventually(), with the network at work and with arrays that finish what they rebuild.
    bool eventually(const std::function<bool()>& condition);
    /// Runs a request that needs the network.
    Status during(const std::function<Status()>& request);

  private:
    using Offers = std::map<std::string, std::uint64_t>;  ///< uuid of a logical disk -> bytes

    void carry();
    static void add_exports(const plan::KernelState& kernel, std::map<std::string, Offers>& offers);

    const TestNodes& nodes_;
    std::map<std::string, Offers> offers_;  ///< by name of the node that may connect
};

}  // namespace dnvme::daemon
