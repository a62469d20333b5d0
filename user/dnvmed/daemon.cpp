// SPDX-License-Identifier: Apache-2.0
#include "daemon.h"

#include <algorithm>
#include <cerrno>
#include <random>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>
#include <systemd/sd-daemon.h>

#include "base/unix_time.h"
#include "base/version.h"
#include "cluster_status.h"
#include "happenings.h"
#include "health_checks.h"
#include "host_paths.h"
#include "model/names.h"
#include "node_name.h"
#include "node_status.h"
#include "plan/portals.h"
#include "relayed.h"
#include "sys/aside.h"

namespace dnvme::daemon {

namespace {

plan::Settings settings_of(const Config& config, const Identity& identity) {
    return {.node = config.node,
            .boot = identity.boot,
            .port_id = config.first_port_id,
            .io_queues = config.io_queues,
            .drain_ms = config.drain_ms,
            .confirm_reads = config.confirm_reads.value_or(identity.can_be_paused),
            .patience = std::chrono::seconds(config.patience_s),
            .retry = std::chrono::seconds(config.retry_s)};
}

/// How long other nodes may take for their part of a request.
constexpr std::chrono::seconds kPatience{60};
/// When to look at how others are, if nobody waits for it.
constexpr std::chrono::milliseconds kLookAtOthers{2000};
/// How soon it is noticed that the connections of an absent node have ended.
constexpr std::chrono::milliseconds kListen{500};
/// When to look how the node is: after a run that nobody waits for, and while nothing happens.
constexpr std::chrono::milliseconds kTellLater{2000};
constexpr std::chrono::milliseconds kTellAgain{10000};
/// The last one is longer where a look takes long, up to a minute: so only a small part of a node's
/// time goes into looking at itself.
constexpr std::chrono::milliseconds kTellLatest{60000};
constexpr int kLookPart = 50;
/// The end of a handover has it told sooner.
constexpr std::chrono::milliseconds kTellAfterHandover{1000};
/// How soon a host that has lost one of several ways gets the next one.
constexpr std::chrono::milliseconds kLookAtPortals{1000};
/// How exactly the first I/O after a failover is told.
constexpr std::chrono::milliseconds kLookForIo{100};

std::string store_words(const StoreConfig& store) {
    return store.kind == "etcd"
               ? fmt::format("the store, etcd at {},", fmt::join(store.endpoints, ", "))
               : fmt::format("the store, {},", store.path);
}

Scrubber::StartStep scrub_thread(bool simulated) {
    const auto run = simulated ? &scrub::run_simulated_step : &scrub::run_kernel_step;
    return [run](scrub::Step step) {
        return sys::run_aside([run, step = std::move(step)] { return run(step); });
    };
}

std::string status_words(const Outcome& outcome) {
    if (outcome.settled()) {
        return "everything is as it should be";
    }
    if (outcome.broken) {
        return outcome.broken->message();
    }
    if (!outcome.failed.empty()) {
        return outcome.failed.begin()->second.message();
    }
    return fmt::format("{} volume(s) wait for something: see dnvmectl volume list",
                       outcome.down.size() + outcome.growing.size());
}

}  // namespace

Daemon::Daemon(const Config& config, bool simulated, Identity identity,
               std::unique_ptr<store::Store> store, std::unique_ptr<sys::Kernel> kernel,
               StateThread& thread)
    : config_(config),
      simulated_(simulated),
      silence_(config.node, std::chrono::seconds(config.lease_s)),
      thread_(thread),
      store_(std::move(store)),
      kernel_(std::move(kernel)),
      health_(store_words(config.store), [this] { thread_.post([this] { store_recovered(); }); }),
      observed_(*store_, health_,
                [this](const Error& why) { thread_.post([this, why] { refuse(why); }); }),
      impatient_(observed_, health_),
      agent_(impatient_, *kernel_, settings_of(config, identity)),
      operations_(impatient_, *kernel_, agent_, config.node),
      waiting_(operations_, thread, kPatience,
               [this](const auto& seen) { tell_what_is_there(seen); }),
      backoff_(std::random_device{}()),
      retry_(thread),
      next_tell_(thread, SD_EVENT_PRIORITY_IDLE),
      next_look_(thread),
      next_portals_(thread),
      next_listen_(thread),
      next_statuses_(thread),
      activations_(impatient_, *kernel_, agent_, thread),
      devices_(thread, [this] { devices_changed(); }),
      dm_(thread, [this] { dm_changed(); }),
      hangup_watch_(thread),
      roll_call_(impatient_, thread, std::chrono::milliseconds(config.roll_call_ms)),
      scrubber_(impatient_, config.node, scrub_thread(simulated)),
      next_scrub_(thread),
      presence_(observed_, std::move(identity), std::chrono::seconds(config.lease_s),
                presence_listener()),
      coordinator_(observed_, presence_, config.node, config.automatic,
                   OwnerChoice(std::chrono::seconds(config.failback_s),
                               std::chrono::seconds(config.patience_s)),
                   std::chrono::seconds(config.offline_s),
                   AutoRebuild(std::chrono::seconds(config.replace_after_s))),
      watch_(observed_, watch_listener()),
      relay_(observed_, presence_, config.node,
             [this](const v1::RelayedRequest& request) { return answer_relayed(*this, request); }) {
    agent_.on_outcome([this](const Outcome& outcome) { after_run(outcome); });
}

Presence::Listener Daemon::presence_listener() {
    return {.taken = [this] { thread_.post([this] { take_up_work(); }); },
            .refused = [this](const Error& why) { thread_.post([this, why] { refuse(why); }); }};
}

StoreWatch::Listener Daemon::watch_listener() {
    return {.records =
                [this](std::int64_t revision) {
                    thread_.post([this, revision] { records_changed(revision); });
                },
            .statuses =
                [this](std::int64_t revision, bool of_absent) {
                    thread_.post(
                        [this, revision, of_absent] { statuses_changed(revision, of_absent); });
                }};
}

void Daemon::start() {
    if (!config_.ignored_name.empty()) {
        spdlog::warn("the configured node name '{}' is ignored: this is node '{}', see {}",
                     config_.ignored_name, node(), config_.name_file);
    }
    note_events(store::kNewest);
    if (auto started = simulated_ ? Status() : devices_.start(); !started) {
        spdlog::error("{}", started.error().message());
    }
    if (auto started = simulated_ ? Status() : dm_.start(); !started) {
        spdlog::error("{}", started.error().message());
    }
    if (auto started = simulated_ ? Status() : watch_hangups(); !started) {
        spdlog::error("{}", started.error().message());
    }
    if (!simulated_) {
        stalls_.start();
    }
    const auto taken = presence_.try_take();
    if (taken && *taken) {
        take_up_work();
    } else if (!taken) {
        spdlog::error("the kernel stays as it is until the store answers: {}",
                      taken.error().message());
    }
    presence_.start();
    coordinator_.start();
    watch_.start();
    relay_.start();
    sd_notify(0, "READY=1");
}

void Daemon::stop() {
    events_.close();
    waiting_.give_up();
}

void Daemon::take_up_work() {
    in_place_ = true;
    note_events(0);  // the store may not have answered at the start
    const Outcome outcome = agent_.reconcile();
    spdlog::info("node {} runs, {} action(s) were needed", config_.node, outcome.done);
}

/// Whatever is built stays: it may be another daemon's, or is found again by the next one. Of a
/// store that was replaced, all revisions that this one knows and tells would mean something else.
void Daemon::refuse(const Error& why) {
    refusal_ = why;
    thread_.stop();
}

void Daemon::records_changed(std::int64_t revision) {
    const store::Loaded* records = note_events(revision);
    update_scrubs();
    if (!in_place_ || agent_.knows(revision)) {
        return;
    }
    const Concern concern = records == nullptr ? Concern::change : agent_.concern_of(*records);
    if (concern >= Concern::part) {
        agent_.reconcile({}, {.records = records});
        return;
    }
    // Told with the next status.
    agent_.pass_over(records->revision);
    awaited_ = std::max(awaited_, concern);
}

/// Of everything up to @p revision at least. Returns the records as of then; null if they could not
/// be read. What the store held when the daemon started is no event.
const store::Loaded* Daemon::note_events(std::int64_t revision) {
    if (noted_ && noted_->revision >= revision) {
        return &*noted_;
    }
    auto loaded = store::load(impatient_, revision);
    if (!loaded) {
        return nullptr;
    }
    if (noted_) {
        events_.add(happenings(*noted_, *loaded, unix_now()));
    }
    if (const auto self = loaded->cluster.nodes.find(node()); self != loaded->cluster.nodes.end()) {
        stalls_.watch(model::node_nqn(self->second.uuid()));
    }
    noted_ = std::move(*loaded);
    return &*noted_;
}

/// While a request is carried out all nodes have something to say, again and again: whoever does
/// not wait for it looks at several at once.
void Daemon::statuses_changed(std::int64_t revision, bool of_absent) {
    statuses_ = revision;
    const bool is_calm = noted_ && noted_->statuses.absent.empty() && agent_.last().settled();
    if (of_absent || !is_calm || !waiting_.is_empty()) {
        look_at_statuses();
    } else if (!next_statuses_.is_set()) {
        if (auto set = next_statuses_.set(kLookAtOthers, [this] { look_at_statuses(); }); !set) {
            spdlog::error("{}", set.error().message());
        }
    }
}

/// Whether a node that is absent is still connected is for each of the others to say.
void Daemon::look_at_statuses() {
    next_statuses_.clear();
    const store::Loaded* records = note_events(statuses_);
    waiting_.look(records);
    if (!in_place_ || records == nullptr) {
        return;
    }
    const store::Statuses before = std::exchange(looked_at_, records->statuses);
    if (!records->statuses.absent.empty() ||
        records->statuses.online.size() < before.online.size()) {
        coordinator_.look();
    }
    listen();
    // The leader may give a volume to this site, if hosts still reach it.
    if (tell_of_unreached(records->statuses) && !tell_of_unreached(before)) {
        tell_in(OwnerChoice::kStuck / 2);
    }
    // What this node waits for may be there.
    const auto is_back = [&](const std::string& name) {
        return records->statuses.online.contains(name);
    };
    if ((!agent_.last().settled() && has_gone_further(before, records->statuses, node())) ||
        std::ranges::any_of(agent_.last().awaited, is_back)) {
        agent_.reconcile({}, {.records = records});
    }
}

void Daemon::store_recovered() {
    const store::Loaded* records = note_events(store::kNewest);
    if (in_place_) {
        agent_.reconcile({}, {.records = records});
    }
    waiting_.look();
}

/// Paths and members that came back are taken, and members that have grown made use of. What the
/// agent itself has connected is known already.
void Daemon::devices_changed() {
    const auto& cluster = agent_.records().cluster;
    if (in_place_ && !(cluster.heads.empty() && cluster.volumes.empty()) &&
        ((!agent_.last().settled() && !hosts_wait_) || agent_.sees_devices_change())) {
        agent_.reconcile();
    }
}

/// A member gate may hold, or an array may be through with a rebuild.
void Daemon::dm_changed() {
    if (in_place_ && agent_.sees_members_change()) {
        agent_.reconcile();
    }
}

Status Daemon::watch_hangups() {
    if (!config_.automatic || config_.roll_call_ms == 0) {
        return {};
    }
    return sys::Hangups::open().and_then([this](sys::Hangups opened) {
        return hangup_watch_.set(hangups_.emplace(std::move(opened)).fd(),
                                 [this] { connections_ended(); });
    });
}

/// A node that has no connection left may be dead. Those to a port that the agent has removed have
/// ended for that reason.
void Daemon::connections_ended() {
    const std::set<std::uint16_t> ports = plan::services_of(agent_.kernel());
    const plan::Peers ended = hangups_->take(ports);
    if (ended.empty() || !noted_) {
        return;
    }
    for (const std::string& other : silence_.hung_up(noted_->cluster, ended)) {
        const auto left = sys::connected_peers(ports);
        if (!left || is_among(noted_->cluster, *left, other)) {
            continue;
        }
        if (auto called = roll_call_.call(other); !called) {
            spdlog::warn("call node {}: {}", other, called.error().message());
        }
    }
}

Result<v1::Info> Daemon::info() {
    const auto loaded = records();
    if (!loaded) {
        return pass(loaded.error());
    }
    v1::Info info;
    info.set_version(std::string(version()));
    info.set_node(config_.node);
    info.set_cluster_uuid(loaded->cluster.self.uuid());
    info.set_simulated(simulated_);
    return info;
}

Result<v1::ClusterStatus> Daemon::status() {
    v1::ClusterStatus status;
    const auto current = agent_.observe();
    *status.mutable_store() = view_store(config_.store, health_.outage());
    if (current) {
        if (!in_place_) {
            *status.add_problems() =
                health::problem(health::kNodeStarting, node(), why_not_in_place());
        }
        add_seen(*current, true, status);
        for (v1::NodeView& view : *status.mutable_nodes()) {
            if (!in_place_ && view.node().name() == node()) {
                view.set_problem(why_not_in_place());
            }
        }
        return status;
    }
    const auto known = agent_.observe_with(noted_.value_or(store::Loaded()));
    if (!known) {
        return pass(known.error());
    }
    if (status.store().reachable()) {
        status.mutable_store()->set_reachable(false);
        status.mutable_store()->set_problem(current.error().message());
    }
    add_seen(*known, false, status);
    return status;
}

Result<v1::HostConnections> Daemon::list_host_connections() {
    return thread_.ask<v1::HostConnections>([this] {
        return agent_.observe().map([](const Observation& seen) {
            return host_connections(seen).value_or(v1::HostConnections());
        });
    });
}

std::string Daemon::why_not_in_place() {
    const Status attempt = presence_.last_attempt();
    return fmt::format(
        "this daemon does not run node '{}' yet: {}", config_.node,
        attempt ? "another one did, and its lease must end first" : attempt.error().message());
}

void Daemon::operate(const Planner& planner, bool dry_run, const std::shared_ptr<QueueSink>& sink) {
    if (!in_place_ && !health_.outage()) {
        sink->finish(fail(Code::unavailable, why_not_in_place()));
        return;
    }
    auto begun = operations_.begin(planner, dry_run, *sink);
    if (!begun) {
        sink->finish(pass(begun.error()));
    } else if (!*begun) {
        sink->finish({});
    } else {
        waiting_.add(std::move(**begun), sink);
    }
}

Status Daemon::carry_out(Planner planner, bool dry_run, const Listener& listener) {
    const auto queue = std::make_shared<EventQueue>();
    auto sink = std::make_shared<QueueSink>(queue);
    thread_.post([this, planner = std::move(planner), dry_run, sink = std::move(sink)] {
        operate(planner, dry_run, sink);
    });
    while (const auto burst = queue->take()) {
        if (!listener(*burst)) {
            return fail(Code::unavailable, "the client has gone");
        }
    }
    return queue->result();
}

Status Daemon::attach(const v1::AttachRequest& request, const Listener& listener) {
    const auto attempt = [&] {
        return carry_out(
            [request](const Context& context) { return attach_volume(context, request); },
            request.dry_run(), listener);
    };
    Status first = attempt();
    if (first || first.error().sys_errno() != EADDRINUSE) {
        return first;
    }
    // `exists` means that the first attempt could not be undone.
    Status second = attempt();
    return !second && second.error().code() == Code::exists ? first : second;
}

void Daemon::keep_name() {
    const model::Cluster& cluster = agent_.records().cluster;
    const bool is_in_use = is_name_in_use(cluster, node());
    if (name_is_kept_ == is_in_use) {
        return;
    }
    if (auto kept = remember_node_name(config_, cluster); !kept) {
        spdlog::error("{}", kept.error().message());
        return;
    }
    name_is_kept_ = is_in_use;
}

void Daemon::after_run(const Outcome& outcome) {
    if (!outcome.broken) {
        keep_name();
    }
    schedule(outcome);
    activations_.refresh();
    look_for_io();
    look_at_portals();
    update_scrubs();
    hosts_wait_ = !outcome.broken && outcome.failed.empty() && !outcome.has_served &&
                  is_in_handover(node(), agent_.records().cluster, unix_now_ms());
    devices_.hurry(hosts_wait_ && !outcome.down.empty());
    tell_of(outcome);
}

void Daemon::tell_of(const Outcome& outcome) {
    const store::Loaded& records = agent_.records();
    // Others may wait for it; with nobody else there is time.
    const bool others = records.cluster.nodes.size() > 1 || records.statuses.online.size() > 1;
    awaited_ = others ? std::max(awaited_, outcome.concern) : Concern::none;
    const bool is_calm = outcome.settled() && !tells_of_want(told_);
    if (hosts_wait_) {
        tell_in(kTellAfterHandover);
    } else if (awaited_ == Concern::part && is_calm && told_.revision() != 0) {
        tell_revision(outcome.revision);
    } else if (!is_calm && std::chrono::steady_clock::now() > told_at_ + kTellLater) {
        tell();  // runs that wait for a drain leave no idle moment, and the leader may have to act
    } else if (awaited_ >= Concern::part || !is_calm) {
        tell_in(std::chrono::milliseconds(0));
    } else {
        tell_in(kTellLater);
    }
}

/// Told to the other daemons when there is more to tell, or later.
void Daemon::look_for_io() {
    if (!agent_.look_for_io()) {
        return;
    }
    if (auto set = next_look_.set(kLookForIo, [this] { look_for_io(); }); !set) {
        spdlog::error("{}", set.error().message());
    }
}

/// Nothing else says that a host has lost one of its ways to this node.
void Daemon::look_at_portals() {
    if (!agent_.has_portals()) {
        return;
    }
    auto set = next_portals_.set(kLookAtPortals, [this] {
        if (in_place_ && agent_.sees_hosts_move()) {
            agent_.reconcile();
        } else {
            look_at_portals();
        }
    });
    if (!set) {
        spdlog::error("{}", set.error().message());
    }
}

/// The agent's records lack what its last run has written, so the noted ones are used.
void Daemon::update_scrubs() {
    if (in_place_ && noted_) {
        scrubber_.update(noted_->cluster, agent_.disks(), agent_.kernel());
        run_scrubs_in(std::chrono::milliseconds(0));
    }
}

void Daemon::run_scrubs_in(std::chrono::milliseconds delay) {
    const Status set = next_scrub_.set(delay, [this] {
        if (const auto next = scrubber_.run(std::chrono::steady_clock::now(), unix_now_ms())) {
            run_scrubs_in(*next);
        }
    });
    if (!set) {
        spdlog::error("{}", set.error().message());
    }
}

void Daemon::tell() {
    const auto begin = std::chrono::steady_clock::now();
    const auto seen = agent_.observe({.records = noted_ ? &*noted_ : nullptr});
    look_took_ =
        std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - begin);
    if (seen) {
        tell(*seen);
        follow_changes(*seen);
        return;
    }
    tell_in(kTellAgain);
    // Once may be chance. And what is said during an outage arrives when it is no longer true.
    if (std::exchange(look_failed_, true) && !health_.outage()) {
        publish(blind_status(told_, node(), seen.error(), unix_now()));
    }
}

/// No event reports a disk label that becomes readable or unreadable, or changes that other
/// software makes to nvmet.
void Daemon::follow_changes(const Observation& seen) {
    if (in_place_ && !agent_.last().broken &&
        ((agent_.last().settled() && seen.disks.uuids() != agent_.disks().uuids()) ||
         agent_.has_drifted(seen))) {
        reconcile_in(std::chrono::milliseconds(0));
    }
}

/// @p is_awaited: also if it tells of nothing but how far the node has come.
void Daemon::publish(v1::NodeStatus status, bool is_awaited) {
    if (is_awaited || tells_news(status, told_)) {
        told_ = status;
        presence_.publish(std::move(status));
    }
}

void Daemon::tell(const Observation& seen) {
    v1::NodeStatus status = make_status(seen, told_, unix_now());
    add_local_problems(config_, seen, status);
    silence_.tell(seen.cluster, seen.statuses, seen.kernel.peers, status);
    look_failed_ = false;
    told_at_ = std::chrono::steady_clock::now();
    next_tell_.clear();
    tell_in(std::clamp(kLookPart * look_took_, kTellAgain, kTellLatest));
    const bool further = std::exchange(awaited_, Concern::none) != Concern::none &&
                         status.revision() > told_.revision();
    publish(std::move(status), further);
    agent_.note_told(seen);
    listen();
}

/// Volumes may wait for nothing but this, and all else of a node takes long to look at.
void Daemon::listen() {
    if (!noted_ || told_.revision() == 0 || tells_of_absent(noted_->statuses, told_)) {
        return;
    }
    const auto exports = kernel_->probe_exports();
    if (!exports) {
        spdlog::error("who is connected: {}", exports.error().message());
        return;
    }
    v1::NodeStatus status = told_;
    const auto next = silence_.tell(noted_->cluster, noted_->statuses, exports->peers, status);
    publish(std::move(status));
    auto set = next ? next_listen_.set(std::min(*next, kListen), [this] { listen(); }) : Status();
    if (!set) {
        spdlog::error("{}", set.error().message());
    }
}

/// All else is as it was: a look at it would take long where there is much to see.
void Daemon::tell_revision(std::int64_t revision) {
    awaited_ = Concern::none;
    if (revision > told_.revision()) {
        told_.set_revision(revision);
        presence_.publish(told_);
    }
}

/// Others refuse what needs a volume that waits for something, as far as they know. What was seen
/// just now need not be looked at again soon.
void Daemon::tell_what_is_there(const std::optional<Observation>& seen) {
    if (seen) {
        tell(*seen);
    } else if (tells_of_want(told_)) {
        tell();
    }
}

/// At the latest: runs that follow each other must not put it off for ever.
void Daemon::tell_in(std::chrono::milliseconds delay) {
    const auto at = std::chrono::steady_clock::now() + delay;
    if (next_tell_.is_set() && tell_at_ <= at) {
        return;
    }
    tell_at_ = at;
    if (auto set = next_tell_.set(delay, [this] { tell(); }); !set) {
        spdlog::error("{}", set.error().message());
    }
}

void Daemon::schedule(const Outcome& outcome) {
    sd_notify(0, ("STATUS=" + status_words(outcome)).c_str());
    if (outcome.settled()) {
        backoff_.reset();
        retry_.clear();
    }
    if (outcome.settled() && !outcome.again) {
        return;
    }
    std::set<std::string> failed;
    for (const auto& [owner, why] : outcome.failed) {
        failed.insert(owner);
    }
    auto delay = outcome.settled() ? *outcome.again : backoff_.next(std::move(failed));
    if (outcome.again) {
        delay = std::min(delay, *outcome.again);
    }
    if (!outcome.settled()) {
        spdlog::warn("not everything is as it should be: next attempt in {} ms", delay.count());
    }
    reconcile_in(delay);
}

void Daemon::reconcile_in(std::chrono::milliseconds delay) {
    if (auto set = retry_.set(delay, [this] { agent_.reconcile(); }); !set) {
        spdlog::error("{}", set.error().message());
    }
}

}  // namespace dnvme::daemon
