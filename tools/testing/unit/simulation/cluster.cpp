// SPDX-License-Identifier: Apache-2.0
#include "cluster.h"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "../store/indexed_store.h"
#include "agent/space_returner.h"
#include "base/unix_time.h"
#include "data_path.h"
#include "ha/failover.h"
#include "healing/recorder.h"
#include "health/node_status.h"
#include "keys/key_ring.h"
#include "later_release.h"
#include "leader/coordinator.h"
#include "model/feature_level.h"
#include "model/flatten.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/topology.h"
#include "operations/snapshot/flatten.h"
#include "plan/layers/stack.h"
#include "rebalance/auto_rebuild.h"
#include "rebalance/conversion.h"
#include "rebalance/drain.h"
#include "requests.h"
#include "store/codec.h"

namespace dnvme::lives {
namespace {

constexpr int kNodes = 4;
constexpr int kDisksEach = 2;

void must(const Status& done) {
    if (!done)
        throw std::logic_error(done.error().message());
}

class DiscardingSink final : public daemon::EventSink {
  public:
    void push(v1::Event /*event*/) override {}
};

}  // namespace

Node::Node(std::string name, Network& network, Machine& machine, store::Store& store,
           daemon::Clock clock)
    : ForwardingStore(store),
      name(std::move(name)),
      machine(machine),
      network_(network),
      clock_(std::move(clock)) {
    machine.before_step = [this] { return step(); };
    machine.answer = [this](const auto& command) { return answer(command); };
    start();
}

void Node::start() {
    if (agent_ != nullptr)
        return;
    store::Store& line = *this;
    agent_ = std::make_unique<daemon::Agent>(
        line, machine,
        plan::Settings{.node = name, .boot = fmt::format("{}/{}", name, machine.boot_id())},
        clock_);
    agent_->use_keys(network_.key_ring);
    operations_ = std::make_unique<daemon::Operations>(line, machine, *agent_, name);
    status = {};
}

void Node::kill() {
    pending_.clear();
    operations_.reset();
    agent_.reset();
    machine.end_pauses();
}

void Node::lose_power() {
    kill();
    machine.lose_power();
}

Status Node::step() {
    if (steps_to_live && (*steps_to_live)-- <= 0)
        return fail(Code::internal, "the daemon is dead");
    if (between_steps)
        between_steps();
    return {};
}

/// Works like daemon::Activations, except that the agent runs only when the simulation schedules
/// it.
std::optional<plan::ActivationAnswer> Node::answer(const plan::ActivationCommand& command) {
    if (!is_free() || is_paused)
        return std::nullopt;
    const store::Loaded loaded = store::load(*this).value();
    plan::Readiness readiness{.down = {}, .failed = {}, .busy = {}, .node = name};
    readiness.kernel = &agent_->kernel();
    for (const auto& [node, said] : loaded.statuses.online)
        readiness.online.insert(node);
    const plan::Verdict verdict = plan::decide(command, loaded.cluster, readiness);
    for (const v1::Volume& leg : verdict.changes) {
        spdlog::info("* {} takes {}: {}", name, leg.name(), leg.owner_change().reason());
        (void)store::Change(loaded).put(leg).commit(*this);
    }
    return verdict.answer;
}

Result<std::int64_t> Node::transact(const std::vector<store::Compare>& compares,
                                    const std::vector<store::Write>& writes) {
    if (const Status alive = step(); !alive)
        return pass(alive.error());
    if (!reaches_store)
        return fail(Code::unavailable, "the store is out of reach");
    return ForwardingStore::transact(compares, writes);
}

/// The daemon learns of these changes through dm and udev events.
void Node::notice_kernel_events() {
    static_cast<void>(agent_->sees_members_change());
    if (agent_->sees_devices_change())
        agent_->require_full_run();
}

/// A full run must find exactly the work that a partial run finds. In particular, it finds nothing
/// after a partial run that has left nothing to do.
void Node::compare_plans() {
    notice_kernel_events();
    const daemon::Proposal nothing{.uuids = {}, .edit = [](model::Cluster& /*cluster*/) {}};
    auto partial = agent_->simulate(nothing, {.is_partial = true});
    if (!partial || !partial->outcome.is_partial)
        return;
    daemon::DryRun full = agent_->simulate(nothing, {}).value();
    network_.compared_plans += partial->outcome.planned < full.outcome.planned ? 1 : 0;
    const auto findings = [](const daemon::DryRun& run) {
        std::multiset<std::string> all(run.plan.begin(), run.plan.end());
        // A full run also keeps an unused port whose offset another volume has on another node.
        std::erase_if(all, [](const auto& step) { return step.starts_with("remove nvmet port"); });
        for (const auto* reasons :
             {&run.outcome.down, &run.outcome.growing, &run.outcome.lacking}) {
            for (const auto& [uuid, why] : *reasons)
                all.insert(fmt::format("{} {}", uuid, why));
        }
        for (const auto& [scope, error] : run.outcome.failed)
            all.insert(fmt::format("{} fails: {}", scope, error.message()));
        return all;
    };
    std::vector<std::string> difference;
    std::ranges::set_symmetric_difference(findings(*partial), findings(full),
                                          std::back_inserter(difference));
    if (!difference.empty())
        network_.ledger.note(fmt::format("a partial and a full run of {} differ in: {}", name,
                                         fmt::join(difference, "; ")));
}

void Node::work(const std::function<void()>& what) {
    if (network_.protections.plans_partially)
        compare_plans();
    is_busy = true;
    what();
    is_busy = false;
    if (std::exchange(steps_to_live, std::nullopt).value_or(0) < 0) {
        spdlog::info("* the daemon of {} has died", name);
        return kill();
    }
    if (machine.has_pause(/*for_ever=*/true))
        network_.ledger.note(name + " leaves a frontend paused without a limit");
    const daemon::Observation seen =
        agent_->observe_outcome(store::load(*this, agent_->scope()).value()).value();
    status = daemon::make_status(seen, status, 0);
    agent_->note_reported(seen);
    if (network_.protections.plans_partially)
        compare_plans();
}

daemon::Outcome Node::reconcile() {
    daemon::Outcome outcome;
    work([&] { outcome = agent_->reconcile({}, {.is_partial = true}); });
    const model::Cluster known = is_free() ? agent_->records().cluster : model::Cluster();
    for (const auto& [volume, part] : known.volumes) {
        // Only let_time_pass() ends the delay, because the real clock would make runs differ.
        if (is_free() && part.has_flatten() && part.flatten().failed_unix_s() == 0 &&
            (model::is_attempt_due(known, part, unix_now()) ||
             model::is_destination_overdue(part, unix_now())) &&
            model::Topology(known).node_of(part) == name) {
            (void)ask({.plan =
                           [uuid = part.uuid()](const daemon::Context& context) {
                               return daemon::retry_flatten(context, uuid);
                           },
                       .scope = {.names = {part.uuid()}, .places = true}});
        }
    }
    return outcome;
}

Status Node::ask(const daemon::Planner& planner) {
    Status begun;
    work([&] {
        DiscardingSink sink;
        daemon::Planner noted = planner;
        noted.plan = [&](const daemon::Context& context) {
            auto intent = planner.plan(context);
            if (intent)
                network_.thin_ledger.expect(context.cluster, intent->edits);
            return intent;
        };
        auto pending = operations_->begin(noted, false, sink);
        if (!pending)
            begun = pass(pending.error());
        else if (*pending)
            pending_.push_back(std::move(**pending));
    });
    return begun;
}

void Node::look_at_requests(bool late) {
    if (pending_.empty())
        return;
    work([&] {
        DiscardingSink sink;
        std::erase_if(pending_, [&](daemon::Pending& pending) {
            const auto ended = operations_->poll(pending, late, sink);
            if (ended)
                answers.push_back(*ended);
            return ended.has_value();
        });
    });
}

Cluster::Cluster(Protections protections, bool takes_heads, bool encrypts)
    : store_(store::open_sqlite(":memory:").value()) {
    if (protections.has_later_fields) {
        store_ = std::make_unique<LaterReleaseStore>(
            std::move(store_), [this](std::string loss) { network.ledger.note(std::move(loss)); });
    }
    // Without a catalog, every run is full.
    if (protections.plans_partially)
        store_ = std::make_unique<store::IndexedStore>(std::move(store_));
    network.takes_heads = takes_heads;
    network.protections = protections;
    if (encrypts) {
        keys::KeyRing ring;
        ring.generate(records().self.uuid(), 0).value();
        network.key_ring = std::make_shared<const keys::KeyRing>(std::move(ring));
    }
    for (int number = 1; number <= kNodes; number++)
        add_node(number);
    must(nodes.begin()->second.ask(create_host()));
}

void Cluster::add_node(int number) {
    const std::string name = fmt::format("n{}", number);
    const std::string address = fmt::format("192.0.2.{}", number);
    Machine& machine = *(network.machines[address] = std::make_unique<Machine>(network));
    Node& node = nodes.try_emplace(name, name, network, machine, *store_, [this] { return now_; })
                     .first->second;
    must(node.ask(create_node(name, address)));
    for (int disk = 0; disk < kDisksEach; disk++)
        must(node.ask(
            create_disk(fmt::format("{}d{}", name, disk), fmt::format("/dev/sim{}", disk))));
}

void Cluster::raise_feature_level() {
    const store::Loaded loaded = store::load(*store_).value();
    v1::Cluster self = loaded.cluster.self;
    self.set_feature_level(model::kSupportedLevel);
    must(store::Change(loaded).put(self).commit(*store_));
}

void Cluster::record_repairs(std::uint64_t blocks) {
    const std::set<std::string> repaired = std::exchange(network.repaired, {});
    for (const auto& [name, volume] : records().volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            daemon::DamageReport report{.volume_uuid = volume.uuid(), .leg_uuid = leg.uuid()};
            for (const v1::LogicalDisk& member : leg.members()) {
                if (model::is_base(volume) && repaired.contains(member.uuid()))
                    report.outcome.repaired[member.disk_uuid()] = blocks;
            }
            if (!report.is_empty())
                must(daemon::save_damage(*store_, report));
        }
    }
}

void Cluster::return_space(Node& node) {
    std::map<std::string, v1::PoolSpace> space;
    for (const plan::DmDevice* pool : plan::kPoolKind.all_in(node.machine.kernel))
        space[pool->uuid] = node.machine.space_used(pool->uuid).value();
    const store::Loaded loaded = store::load(*store_).value();
    daemon::SpaceReturner returner(*store_, node.machine, node.name, std::chrono::minutes(1));
    returner.run(loaded, space, now_);
    returner.run(loaded, space, now_ + std::chrono::minutes(1));
}

void Cluster::check_limits() {
    const auto largest = [this](const plan::DeviceKind& kind, const std::string& uuid) {
        std::uint64_t sectors = 0;
        for (const auto& [address, machine] : network.machines) {
            if (const plan::DmDevice* device = kind.find(machine->kernel, uuid))
                sectors = std::max(sectors, device->sectors());
        }
        return sectors * model::kSector;
    };
    const model::Cluster now = records();
    for (const auto& [name, volume] : model::base_volumes(now)) {
        for (const v1::Leg& leg : volume.legs()) {
            const std::uint64_t pool = largest(plan::kPoolKind, leg.uuid());
            if (!leg.has_sparse() || pool == 0 || volume.deleting())
                continue;
            const std::uint64_t needed = plan::member_bytes_for(
                model::shape_of(volume).value(), plan::Scope::leg,
                largest(plan::kTmetaKind, leg.uuid()) + pool - network.balloons[leg.uuid()]);
            for (const v1::LogicalDisk& member : leg.members()) {
                for (const auto& [address, machine] : network.machines) {
                    const plan::DmDevice* sums =
                        plan::kSumsKind.find(machine->kernel, member.uuid());
                    const auto space = sums == nullptr ? std::nullopt : plan::member_space(*sums);
                    if (space && member.sync() == v1::LogicalDisk::IN_SYNC && space->limit < needed)
                        network.ledger.note(fmt::format("member {} of {} can run out of space",
                                                        member.uuid(), name));
                }
            }
        }
    }
}

model::Cluster Cluster::records() const {
    return store::load(*store_).value().cluster;
}

/// A machine is silent when it is cut off, or has no connections.
void Cluster::tell_statuses() {
    std::vector<std::string> silent;
    for (const auto& [name, node] : nodes) {
        if (!node.is_online() &&
            (node.machine.is_cut_off || node.machine.kernel.connections.empty()))
            silent.push_back(name);
    }
    std::vector<store::Write> writes;
    for (auto& [name, node] : nodes) {
        node.status.set_schema_version(store::kStatusVersion);
        node.status.set_node(name);
        node.status.mutable_silent()->Assign(silent.begin(), silent.end());
        writes.push_back({.key = store::status_key(name), .value = std::nullopt});
        if (node.is_online())
            writes.back().value = node.status.SerializeAsString();
    }
    store_->transact({}, writes).value();
}

void Cluster::record(const store::Loaded& loaded, const std::vector<v1::Volume>& volumes) {
    store::Change change(loaded);
    for (const v1::Volume& volume : volumes)
        change.put(volume);
    must(change.commit(*store_));
}

/// In the order of daemon::Coordinator.
bool Cluster::lead() {
    tell_statuses();
    std::set<std::string> names;
    for (const auto& [name, node] : nodes)
        names.insert(name);
    const auto absences =
        daemon::write_offline_markers(names, store::load(*store_).value().statuses, 0);
    if (!absences.empty())
        store_->transact({}, absences).value();
    const store::Loaded loaded = store::load(*store_).value();
    std::vector<v1::Volume> volumes;
    const auto takeovers = network.protections.takeovers
                               ? daemon::takeovers(loaded.cluster, loaded.statuses)
                               : std::vector<daemon::Takeover>();
    for (const daemon::Takeover& takeover : takeovers) {
        spdlog::info("* leader: {} is lost, {} has {}", takeover.lost, takeover.owner,
                     takeover.volume.name());
        volumes.push_back(takeover.volume);
    }
    if (const auto retired = daemon::retired_frontends(loaded.cluster);
        volumes.empty() && !retired.empty()) {
        spdlog::info("* leader: {} is gone", retired.front().name());
        must(store::Change(loaded).erase(retired.front()).commit(*store_));
        return true;
    }
    if (volumes.empty()) {
        std::vector<daemon::Step> steps = daemon::next_steps(loaded.cluster, loaded.statuses);
        // A new object has seen no disk lost for its delay, so it only empties failing disks.
        if (steps.empty() && does_upkeep)
            steps = daemon::AutoRebuild(std::chrono::seconds(1))
                        .steps(loaded.cluster, loaded.statuses, now_);
        if (steps.empty() && does_upkeep)
            steps = daemon::conversion_steps(loaded.cluster, loaded.statuses);
        for (const daemon::Step& step : steps)
            spdlog::info("* leader: {}", fmt::join(step.words, "; "));
        volumes = daemon::make_batch(loaded.cluster, steps).volumes;
    }
    if (volumes.empty())
        volumes = frontends_.reinstated(loaded.cluster, loaded.statuses, now_);
    if (!volumes.empty())
        record(loaded, volumes);
    return !volumes.empty();
}

std::set<std::string> Cluster::write(Node& node) {
    const plan::KernelState& kernel = node.machine.kernel;
    std::set<std::string> acknowledged;
    if (node.is_paused)
        return acknowledged;
    for (const auto& [id, port] : kernel.ports) {
        for (const std::string& nqn : port.subsystems) {
            const plan::NvmetSubsystem& subsystem = kernel.subsystems.at(nqn);
            if (port.inaccessible || !subsystem.allowed_hosts.contains(kHostNqn))
                continue;
            for (const auto& [nsid, exported] : subsystem.namespaces) {
                if (DataPath(network).write(node.machine, exported.device_uuid))
                    acknowledged.insert(exported.uuid);
            }
        }
    }
    DataPath(network).probe_members(node.machine);
    return acknowledged;
}

/// The backoff of members with errors uses the real clock, so their timestamps are reset instead.
void Cluster::age_attempts() {
    for (const auto& [name, part] : records().volumes) {
        if (!model::awaits_destination(part))
            continue;
        const store::Loaded now = store::load(*store_).value();
        v1::Volume aged = now.cluster.volumes.at(name);
        aged.mutable_flatten()->mutable_attempt()->set_resumed_unix_s(1);
        record(now, {aged});
    }
}

void Cluster::let_time_pass() {
    now_ += std::chrono::hours(1);
    for (auto& [name, node] : nodes)
        node.machine.age_pauses();
    for (const auto& [name, part] : records().volumes) {
        if (part.flatten().failed_unix_s() == 0)
            continue;
        const store::Loaded now = store::load(*store_).value();
        v1::Volume rested = now.cluster.volumes.at(name);
        rested.mutable_flatten()->clear_failed_unix_s();
        record(now, {rested});
    }
    const store::Loaded loaded = store::load(*store_).value();
    for (const auto& [name, recorded] : model::base_volumes(loaded.cluster)) {
        v1::Volume volume = recorded;
        bool has_changed = false;
        for (v1::Leg& leg : *volume.mutable_legs()) {
            model::change_logical_disks(leg, [&](v1::LogicalDisk& member) {
                if (member.fault_reason() != v1::LogicalDisk::ERRORS ||
                    member.sync_since_unix_s() == 0)
                    return;
                member.set_sync_since_unix_s(0);
                has_changed = true;
            });
        }
        if (has_changed)
            record(loaded, {volume});
    }
}

}  // namespace dnvme::lives
