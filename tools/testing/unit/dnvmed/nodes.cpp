// SPDX-License-Identifier: Apache-2.0
#include "nodes.h"

#include <chrono>
#include <future>
#include <utility>

#include "forwarding_kernel.h"
#include "model/names.h"
#include "store/codec.h"

namespace dnvme::daemon {

namespace {

tl::unexpected<Error> no_answer() {
    return fail(Code::unavailable, "the line is cut");
}

class CutWatch : public store::Watch {
  public:
    CutWatch(std::unique_ptr<store::Watch> below, std::shared_ptr<std::atomic<bool>> cut)
        : below_(std::move(below)), cut_(std::move(cut)) {}

    Result<store::Changes> next(std::chrono::milliseconds timeout) override {
        if (*cut_) {
            std::this_thread::sleep_for(timeout);
            return no_answer();
        }
        return below_->next(timeout);
    }

  private:
    const std::unique_ptr<store::Watch> below_;
    const std::shared_ptr<std::atomic<bool>> cut_;
};

/// Hands everything on to a simulator that somebody else keeps, while its daemon lives.
class SharedKernel final : public test::ForwardingKernel {
  public:
    SharedKernel(Sim sim, std::shared_ptr<Life> life)
        : ForwardingKernel(std::move(sim)), life_(std::move(life)) {}

    Status run(const plan::Action& action) override {
        auto alive = life_->step();
        return alive ? machine().run(action) : alive;
    }
    std::vector<sys::FenceResult> fence_all(const std::vector<plan::Fence>& fences) override {
        std::vector<sys::FenceResult> results;
        for (const plan::Fence& fence : fences) {
            const auto alive = life_->step();
            results.push_back(alive ? machine().fence_all({fence})[0] : pass(alive.error()));
        }
        return results;
    }

  private:
    const std::shared_ptr<Life> life_;
};

}  // namespace

Result<store::Snapshot> Line::list_at_least(const std::string& prefix, std::int64_t revision) {
    if (garbled && prefix == store::kRoot) {
        return fail(Code::precondition, "a record is too new");
    }
    return *cut ? no_answer() : ForwardingStore::list_at_least(prefix, revision);
}

Result<std::int64_t> Line::transact(const std::vector<store::Compare>& compares,
                                    const std::vector<store::Write>& writes) {
    if (*cut) {
        return no_answer();
    }
    if (full) {
        return fail(Code::no_space, "the store is full");
    }
    auto alive = life->step();
    return alive ? ForwardingStore::transact(compares, writes) : pass(alive.error());
}

std::unique_ptr<store::Watch> Line::watch(const std::string& prefix, std::int64_t from_revision) {
    return std::make_unique<CutWatch>(ForwardingStore::watch(prefix, from_revision), cut);
}

Result<store::LeaseId> Line::grant(std::chrono::seconds ttl) {
    return *cut ? no_answer() : ForwardingStore::grant(ttl);
}

Status Line::keep_alive(store::LeaseId lease) {
    return *cut ? no_answer() : ForwardingStore::keep_alive(lease);
}

Status Line::revoke(store::LeaseId lease) {
    return *cut ? no_answer() : ForwardingStore::revoke(lease);
}

TestNode::TestNode(const std::string& name, std::unique_ptr<Line> line, Sim sim,
                   std::optional<Identity> identity, std::uint32_t lease_s)
    : sim_(std::move(sim)),
      line_(*line),
      cut_(line->cut),
      life_(line->life),
      thread_(std::move(StateThread::make().value())) {
    Config config;
    config.node = name;
    config.lease_s = lease_s;
    config.store.path = "the test's store";
    daemon_ = std::make_unique<Daemon>(
        config, true, identity ? *identity : identify(name, true).value(), std::move(line),
        std::make_unique<SharedKernel>(sim_, life_), *thread_);
    loop_ = std::thread([this] {
        (void)thread_->run();
        has_ended_ = true;
    });
    thread_->post([this] { daemon_->start(); });
    (void)ask<bool>([](Daemon& /*daemon*/) { return true; });  // it has started
}

TestNode::~TestNode() {
    end();
}

void TestNode::end() {
    if (loop_.joinable()) {
        thread_->post([this] { thread_->stop(); });
        loop_.join();
        daemon_.reset();
    }
}

Status TestNode::run(const Planner& planner) {
    events.clear();
    const auto noted = [this, planner](const Context& context) {
        is_asked_ = true;
        return planner(context);
    };
    Status done = daemon_->carry_out(noted, false, note_events());
    is_asked_ = false;
    return done;
}

grpc::Status TestNode::relay(const v1::RelayedRequest& request) {
    events.clear();
    return carry_out_there(
        *daemon_, request, [] { return true; }, note_events());
}

Listener TestNode::note_events() {
    return [this](const Burst& burst) {
        events.insert(events.end(), burst.begin(), burst.end());
        return true;
    };
}

Status TestNode::create_node(const std::string& of) {
    v1::CreateNodeRequest request;
    request.set_name(of);
    v1::Portal* portal = request.add_portals();
    portal->set_address("192.0.2.1");
    portal->set_port(4420);
    return run(daemon::create_node, request);
}

Status TestNode::create_disk(const std::string& path, const std::string& name) {
    v1::CreateDiskRequest request;
    request.set_path(path);
    request.set_name(name);
    return run(daemon::create_disk, request);
}

Status TestNode::create_volume(const std::string& name, std::uint32_t standbys,
                               v1::Redundancy redundancy) {
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_size_bytes(1ULL << 30);
    request.set_standbys(standbys);
    request.set_redundancy(redundancy);
    return run(daemon::create_volume, request);
}

Status TestNode::delete_volume(const std::string& name) {
    v1::DeleteRequest request;
    request.set_name(name);
    return run(daemon::delete_volume, request);
}

Status TestNode::activate(const std::string& volume, std::uint32_t controller, bool force) {
    v1::ActivateVolumeRequest request;
    request.set_volume(volume);
    request.set_controller(controller);
    request.set_force(force);
    return run(daemon::activate_volume, request);
}

Status TestNode::create_host(const std::string& name) {
    v1::CreateHostRequest request;
    request.set_name(name);
    request.set_nqn("nqn.2026-01.org.example:" + name);
    return run(daemon::create_host, request);
}

Status TestNode::attach(const std::string& volume, const std::string& host) {
    v1::AttachRequest request;
    request.set_volume(volume);
    request.set_host(host);
    return run(daemon::attach_volume, request);
}

Status TestNode::detach(const std::string& volume, const std::string& host) {
    v1::AttachRequest request;
    request.set_volume(volume);
    request.set_host(host);
    return run(daemon::detach_volume, request);
}

Observation TestNode::observe() {
    return ask<Observation>([](Daemon& daemon) { return daemon.agent().observe(); }).value();
}

v1::ClusterStatus TestNode::status() {
    return ask<v1::ClusterStatus>([](Daemon& daemon) { return daemon.status(); }).value();
}

plan::KernelState TestNode::kernel() {
    return ask<plan::KernelState>([this](Daemon& /*daemon*/) { return sim_->state(); }).value();
}

void TestNode::hurt(const std::function<void(sys::Simulator&)>& how) {
    (void)ask<bool>([&](Daemon& /*daemon*/) {
        how(*sim_);
        return true;
    });
}

void TestNode::look_around() {
    (void)ask<bool>([](Daemon& daemon) {
        if (daemon.agent().sees_members_change() || !daemon.agent().last().settled()) {
            daemon.agent().reconcile();
        }
        return true;
    });
}

void TestNode::reconcile() {
    (void)ask<bool>([](Daemon& daemon) { return daemon.agent().reconcile().settled(); });
}

void TestNode::plug(const std::string& path) {
    (void)ask<bool>([&](Daemon& daemon) {
        sim_->plug(path);
        daemon.agent().reconcile();
        return true;
    });
}

std::string TestNode::nqn() {
    const Observation seen = observe();
    return model::node_nqn(seen.cluster.nodes.at(seen.node).uuid());
}

std::optional<Error> TestNode::refusal() {
    loop_.join();
    loop_ = std::thread([] {});
    return daemon_->refusal();
}

void Wires::add_exports(const plan::KernelState& kernel, std::map<std::string, Offers>& offers) {
    for (const auto& [id, port] : kernel.ports) {
        for (const std::string& nqn : port.subsystems) {
            const plan::NvmetSubsystem& subsystem = kernel.subsystems.at(nqn);
            for (const std::string& host : subsystem.allowed_hosts) {
                offers[host][model::uuid_in_nqn(nqn).value()] =
                    subsystem.namespaces.empty()
                        ? 0
                        : subsystem.namespaces.at(model::exported_nsid).size_bytes;
            }
        }
    }
}

/// All machines see what there is now, and what another one has written to members before they can
/// reach these.
void Wires::carry() {
    std::map<std::string, Offers> by_nqn;
    for (const auto& [name, node] : nodes_) {
        add_exports(node->kernel(), by_nqn);
    }
    sys::Simulator::Thins thins;
    for (const auto& [name, node] : nodes_) {
        node->hurt([&](const sys::Simulator& machine) {
            thins.insert(machine.thins().begin(), machine.thins().end());
        });
    }
    for (const auto& [name, node] : nodes_) {
        const Offers now = by_nqn[node->nqn()];
        const Offers before = std::exchange(offers_[name], now);
        node->hurt([&](sys::Simulator& machine) {
            machine.finish_rebuilds();
            machine.find_thins(thins);
            for (const auto& [uuid, bytes] : before) {
                if (!now.contains(uuid)) {
                    machine.remotes().withdraw(uuid);
                }
            }
            for (const auto& [uuid, bytes] : now) {
                machine.remotes().offer(uuid, bytes);
            }
        });
        node->look_around();
    }
}

bool Wires::eventually(const std::function<bool()>& condition) {
    return dnvme::eventually([&] {
        carry();
        return condition();
    });
}

Status Wires::during(const std::function<Status()>& request) {
    auto done = std::async(std::launch::async, request);
    (void)eventually([&] { return done.wait_for(kTestPoll) == std::future_status::ready; });
    return done.get();
}

}  // namespace dnvme::daemon
