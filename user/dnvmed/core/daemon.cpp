// SPDX-License-Identifier: Apache-2.0
#include "core/daemon.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <random>
#include <thread>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>
#include <systemd/sd-daemon.h>

#include "agent/grown_disks.h"
#include "base/unix_time.h"
#include "cluster/feature_level.h"
#include "cluster/store_certificates.h"
#include "core/relayed.h"
#include "health/host_paths.h"
#include "health/node_status.h"
#include "model/failover_timers.h"
#include "model/find_uuid.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/ports.h"
#include "model/topology.h"
#include "operations/request_ids.h"
#include "recovery/relevance.h"
#include "runtime/node_name.h"
#include "status/cluster_events.h"
#include "status/cluster_status.h"
#include "store/codec.h"
#include "tasks/recorder.h"

namespace dnvme::daemon {

namespace {

plan::Settings settings_of(const Config& config, const Identity& identity) {
    return {.node = config.node,
            .boot = identity.boot,
            .port_id = config.first_port_id,
            .io_queues = config.io_queues,
            .drain_ms = config.drain_ms,
            .confirm_reads = config.confirm_reads.value_or(identity.can_be_paused),
            .timeout = std::chrono::seconds(config.timeout_s),
            .retry = std::chrono::seconds(config.retry_s),
            .authenticates_nodes = config.authenticate_nodes};
}

/// Empty if the daemon has no state directory of its own.
std::string key_file(const StoreConfig& store, bool simulated) {
    if (store.path == ":memory:" || (simulated && store.path == StoreConfig().path)) {
        return "";
    }
    return std::filesystem::absolute(store.path).parent_path() / "cluster.key";
}

/// The time allowed for other nodes to do their part of a request.
constexpr std::chrono::seconds kTimeout{60};
/// The timeout for replanning a request that conflicts with concurrent changes, and the limits of
/// the backoff between the attempts.
constexpr std::chrono::minutes kContentionTimeout{5};
constexpr std::chrono::milliseconds kFirstContentionPause{100};
constexpr std::chrono::milliseconds kLongestContentionPause{30000};
constexpr int kContentionPauseFactor = 8;
/// The timeout for replanning a request that a failing member blocks, and the pause between the
/// attempts. A member is dropped within 12 seconds, unless it is the last copy.
constexpr std::chrono::seconds kMemberTimeout{45};
constexpr std::chrono::seconds kMemberPause{1};
/// The delay before changed statuses are read, if no request waits for them.
constexpr std::chrono::milliseconds kPollOtherNodes{2000};

std::string store_words(const StoreConfig& store) {
    return store.kind == "etcd"
               ? fmt::format("the store, etcd at {},", fmt::join(store.endpoints, ", "))
               : fmt::format("the store, {},", store.path);
}

}  // namespace

Daemon::Daemon(const Config& config, bool simulated, Identity identity,
               std::unique_ptr<store::Store> store, std::unique_ptr<sys::Kernel> kernel,
               StateThread& thread)
    : config_(config),
      simulated_(simulated),
      heartbeats_(config.node, std::chrono::seconds(config.lease_s)),
      thread_(thread),
      store_(std::move(store)),
      kernel_(std::move(kernel)),
      health_(
          store_words(config.store), [this] { thread_.post([this] { store_recovered(); }); },
          config.store.outage_cause),
      indexed_(*store_),
      observed_(indexed_, health_,
                [this](const Error& why) { thread_.post([this, why] { refuse(why); }); }),
      fail_fast_(observed_, health_),
      keys_(config.node, key_file(config.store, simulated)),
      agent_(fail_fast_, *kernel_, settings_of(config, identity)),
      operations_(fail_fast_, *kernel_, agent_, config.node),
      // Other nodes refuse requests for a volume that the status reports as waiting.
      waiting_(operations_, thread, kTimeout, [this] { reporter_.flush(); }),
      triggers_(thread, agent_, in_place_),
      next_statuses_(thread),
      activations_(fail_fast_, *kernel_, agent_, thread),
      peers_(config_, fail_fast_, thread, agent_, heartbeats_, noted_),
      runner_(
          thread,
          [this] {
              return noted_ ? schedule_of(*noted_, node(), transfers_, unix_now_ms()) : Schedule();
          },
          [this](const Planner& planner, const auto& sink) { operate(planner, false, sink); }),
      pools_(fail_fast_, *kernel_, runner_, agent_, noted_, damage_, simulated, config),
      reporter_(thread, reporter_sources()),
      observations_(thread, observation_source()),
      copier_(*indexed_.catalog(), config.node),
      damage_recorder_(observed_, damage_),
      repairer_(*indexed_.catalog(), config.node, damage_),
      discovery_(
          [this](const std::set<std::string>& nqns) {
              return catalog().load({.hosts = nqns}).map([&](const store::Loaded& records) {
                  return discovery::list_paths(records, nqns);
              });
          },
          {}),
      registration_(observed_, std::move(identity), std::chrono::seconds(config.lease_s),
                    registration_listener()),
      coordinator_(observed_, registration_, config.node, config.automatic,
                   OwnerChoice(std::chrono::seconds(config.failback_s),
                               std::chrono::seconds(config.timeout_s)),
                   std::chrono::seconds(config.offline_s),
                   AutoRebuild(std::chrono::seconds(config.replace_after_s)),
                   SpaceMoves(std::chrono::seconds(config.rebalance_after_s)), config.convert),
      watch_(observed_, watch_listener()),
      relay_(observed_, registration_, config.node,
             [this](const v1::RelayedRequest& request) { return answer_relayed(*this, request); }) {
    indexed_.catalog()->listen([this](const auto& update) { note_update(update); });
    agent_.use_keys(keys_.ring(), keys_.failure());
    agent_.on_outcome([this](const Outcome& outcome) { after_run(outcome); });
    agent_.measure_snapshots_with(
        [this](const model::Cluster& cluster) { return pools_.usage(cluster); });
}

Registration::Listener Daemon::registration_listener() {
    return {.taken = [this] { thread_.post([this] { start_reconciling(); }); },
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

StatusReporter::Sources Daemon::reporter_sources() {
    return {.agent = agent_,
            .kernel = *kernel_,
            .registration = registration_,
            .health = health_,
            .heartbeats = heartbeats_,
            .records = noted_,
            .complete =
                [this](const Observation& seen, v1::NodeStatus& status) {
                    serve_discovery();
                    add_own_problems(seen, status);
                    *status.mutable_keys() = keys_.report(seen);
                },
            .probed =
                [this](Observation seen, std::chrono::steady_clock::time_point begin) {
                    triggers_.follow_changes(seen);
                    if (in_place_ && noted_) {
                        pools_.update_inspections();
                        // The next probe tries again, and DISK_GROWN shows the delay.
                        std::ignore = record_grown_disks(fail_fast_, *noted_, seen.disks);
                    }
                    observations_.publish(std::make_shared<const Observation>(std::move(seen)),
                                          begin);
                }};
}

void Daemon::start() {
    if (!config_.ignored_name.empty()) {
        spdlog::warn("the configured node name '{}' is ignored: this is node '{}', see {}",
                     config_.ignored_name, node(), config_.name_file);
    }
    note_records(store::kNewest);
    if (auto started = simulated_ ? Status() : peers_.watch_hangups(); !started) {
        spdlog::error("{}", started.error().message());
    }
    if (!simulated_) {
        triggers_.watch_kernel(config_.copies_records);
        stalls_.start();
        damage_recorder_.start();
        repairer_.start();
    }
    const auto taken = registration_.try_take();
    if (taken && *taken) {
        start_reconciling();
    } else if (!taken) {
        spdlog::error("the store is unreachable, so the devices are left unchanged: {}",
                      taken.error().message());
    }
    registration_.start();
    coordinator_.start();
    watch_.start();
    relay_.start();
    has_started_ = true;
    sd_notify(0, "READY=1");
}

void Daemon::stop() {
    events_.close();
    observations_.close();
    waiting_.give_up();
}

void Daemon::start_reconciling() {
    in_place_ = true;
    // Raise the feature level now, so that a new cluster has it before the first request. If this
    // fails, the leader raises it later.
    std::ignore = records({}).and_then(
        [this](const store::Loaded& loaded) { return raise_feature_level(fail_fast_, loaded); });
    note_records(0);  // the store may have been unreachable at start-up
    const Outcome outcome = agent_.reconcile();
    spdlog::info("node {} is running, {} action(s) were needed", config_.node, outcome.done);
}

/// Stops the daemon and leaves all devices in place. They may belong to another daemon, or the next
/// daemon adopts them. If the store was replaced, all revisions that this daemon knows are invalid.
void Daemon::refuse(const Error& why) {
    refusal_ = why;
    thread_.stop();
}

void Daemon::records_changed(std::int64_t revision) {
    const auto reached = indexed_.catalog()->update(fail_fast_, revision);
    if (reached && waiting_.follows_records()) {
        waiting_.poll(revision);
    }
    if (reached && noted_ && revision != store::kNewest && last_own_change_ < revision) {
        if (in_place_) {
            agent_.pass_over(*reached);
        }
        return;
    }
    const store::Loaded* records = reached ? note_records(*reached) : nullptr;
    update_pool_work();
    if (!in_place_ || agent_.knows(revision)) {
        return;
    }
    if (records == nullptr) {
        agent_.reconcile();
        return;
    }
    const Relevance relevance = agent_.relevance_of(*records);
    if (relevance >= Relevance::part) {
        agent_.reconcile({}, {.revision = records->revision, .is_partial = true});
        return;
    }
    // The next status reports this revision.
    agent_.pass_over(records->revision);
    reporter_.note_change(relevance);
}

/// Runs in the thread that updates the catalog. The content of the store at start-up produces no
/// events.
void Daemon::note_update(const store::Catalog::Update& update) {
    const store::Loaded& now = update.after;
    if (update.is_first) {
        // A restore or a migration sets a new revision base, in a store with other revisions.
        events_.begin(
            fmt::format("{}-{}-{}", now.cluster.self.uuid(), config_.store.kind, now.revision_base),
            now.revision);
    } else {
        events_.add(cluster_events(update.before, now, unix_now()), now.revision);
    }
    if (update.is_first || may_concern(node(), update.before, now)) {
        last_own_change_ = now.revision;
    }
    discovery_.refresh(discovery::affected_hosts(update.before, now));
    if (last_own_change_ == now.revision ||
        std::ranges::any_of(store::written_between(update.before, now), recovery::is_common)) {
        copier_.records_changed();
    }
}

/// A port that is busy is tried again with each report.
void Daemon::serve_discovery() {
    if (!noted_ || !config_.discovery.value_or(!simulated_)) {
        return;
    }
    std::set<std::string> addresses;
    if (const auto self = noted_->cluster.nodes.find(node()); self != noted_->cluster.nodes.end()) {
        for (const v1::Portal& portal : self->second.portals()) {
            addresses.insert(portal.address());
        }
    }
    discovery_.listen_on(addresses, model::kDiscoveryPort);
}

void Daemon::add_own_problems(const Observation& seen, v1::NodeStatus& status) const {
    add_local_problems(config_, seen, status);
    for (const std::string& message : expiring_store_certificates(config_.store, unix_now())) {
        *status.add_problems() = health::problem(health::kCertificateExpiring, node(), message);
    }
    if (const Status listening = discovery_.listening(); !listening) {
        *status.add_problems() = health::problem(
            health::kDiscoveryDown, node(),
            listening.error().message() + ": hosts must use other nodes for discovery");
    }
    for (const auto& [uuid, why] : copier_.failures()) {
        if (const v1::Disk* disk = model::find_uuid(seen.cluster.disks, uuid)) {
            *status.add_problems() = health::problem(health::kDiskRecordsOutdated, disk->name(),
                                                     "its copy of the records is outdated: " + why);
        }
    }
}

/// Returns the records of this node at @p revision or later, or null if they cannot be read.
const store::Loaded* Daemon::note_records(std::int64_t revision) {
    if (noted_ && noted_->revision >= revision) {
        return &*noted_;
    }
    if (!indexed_.catalog()->update(fail_fast_, revision)) {
        return nullptr;
    }
    if (!noted_ || must_reload_noted_ || !catalog().refresh(*noted_, node())) {
        auto loaded = catalog().load(agent_.scope());
        if (!loaded) {
            return nullptr;
        }
        noted_ = std::move(*loaded);
        must_reload_noted_ = false;
    }
    if (const auto self = noted_->cluster.nodes.find(node()); self != noted_->cluster.nodes.end()) {
        stalls_.watch(model::node_nqn(self->second.uuid()));
    }
    update_keys(*noted_);
    serve_discovery();
    return &*noted_;
}

/// All nodes update their statuses repeatedly during a request. A node that is not waiting for them
/// coalesces the updates.
void Daemon::statuses_changed(std::int64_t revision, bool of_absent) {
    statuses_ = revision;
    const bool is_calm =
        noted_ && noted_->statuses.absent.empty() && agent_.last().settled() && keys_.is_settled();
    if (of_absent || !is_calm || !waiting_.is_empty()) {
        poll_statuses();
    } else if (!next_statuses_.is_set()) {
        next_statuses_.set(kPollOtherNodes, [this] { poll_statuses(); });
    }
}

/// Each remaining node reports whether an offline node is still connected to it.
void Daemon::poll_statuses() {
    next_statuses_.clear();
    const store::Loaded* records = note_records(statuses_);
    waiting_.poll(statuses_);
    if (!in_place_ || records == nullptr) {
        return;
    }
    const store::Statuses before = std::exchange(polled_statuses_, records->statuses);
    if (!records->statuses.absent.empty() ||
        records->statuses.online.size() < before.online.size()) {
        coordinator_.poll();
    }
    reporter_.listen();
    // Report soon: the leader may move a volume to this site if hosts still reach it.
    if (report_unreached(records->statuses) && !report_unreached(before)) {
        reporter_.report_in(timers::kOwnerStuck / 2);
    }
    // Another node may have provided what this node is waiting for.
    const auto is_back = [&](const std::string& name) {
        return records->statuses.online.contains(name);
    };
    // Reconcile when a disk goes missing, so that the owner of a member notices the loss even if
    // the disk returns soon.
    const auto count_missing_disks = [](const store::Statuses& statuses) {
        std::ptrdiff_t count = 0;
        for (const auto& [name, status] : statuses.online) {
            count += std::ranges::count(status.disks(), "", &v1::FoundDisk::path);
        }
        return count;
    };
    if ((!agent_.last().settled() && has_gone_further(before, records->statuses, node())) ||
        count_missing_disks(before) != count_missing_disks(records->statuses) ||
        std::ranges::any_of(agent_.last().awaited, is_back)) {
        agent_.reconcile({}, {.revision = records->revision, .is_partial = true});
    }
}

void Daemon::store_recovered() {
    note_records(store::kNewest);
    if (in_place_) {
        agent_.reconcile();
    }
    waiting_.poll();
}

Result<v1::HostConnections> Daemon::list_host_connections() {
    return thread_.ask<v1::HostConnections>([this] {
        return agent_.observe().map([](const Observation& seen) {
            return host_connections(seen).value_or(v1::HostConnections());
        });
    });
}

std::string Daemon::why_not_in_place() {
    const Status attempt = registration_.last_attempt();
    return fmt::format(
        "this daemon is not registered as node '{}' yet: {}", config_.node,
        attempt ? "the lease of the previous daemon must expire first" : attempt.error().message());
}

void Daemon::operate(const Planner& planner, bool dry_run, const std::shared_ptr<QueueSink>& sink) {
    if (!in_place_ && !health_.outage()) {
        sink->finish(fail(Code::unavailable, why_not_in_place()));
        return;
    }
    Planner wrapped = planner;
    // A pending request may call this again; see Planner::is_pure.
    wrapped.plan = [this, plan = planner.plan, dry_run](const Context& context) {
        auto intent = plan(context);
        if (intent && !dry_run && pools_.is_busy()) {
            cancel_inspections(intent->edits);
        }
        if (intent && !dry_run && intent->starts_jobs) {
            intent->tasks = tasks_started_by(context, intent->edits, unix_now_ms());
        }
        return intent;
    };
    auto begun = operations_.begin(wrapped, dry_run, *sink);
    if (!begun) {
        sink->finish(pass(begun.error()));
    } else if (!*begun) {
        sink->finish({});
    } else {
        waiting_.add(std::move(**begun), sink);
    }
}

/// Retries a request that conflicts with concurrent changes after a random backoff, outside the
/// state thread. The backoff grows with the duration of the attempt, so that busy nodes have time
/// to apply the changes that succeeded.
Status Daemon::carry_out(const Planner& planner, bool dry_run, const Listener& listener) {
    const auto start = std::chrono::steady_clock::now();
    std::minstd_rand random(std::random_device{}());
    Status held_up;  // the latest error that a failing node has caused
    for (auto limit = kFirstContentionPause;;) {
        const auto began = std::chrono::steady_clock::now();
        const auto queue = std::make_shared<EventQueue>();
        auto sink = std::make_shared<QueueSink>(queue);
        thread_.post(
            [this, planner, dry_run, sink = std::move(sink)] { operate(planner, dry_run, sink); });
        while (const auto burst = queue->take()) {
            if (!listener(*burst)) {
                return fail(Code::unavailable, "the client has disconnected");
            }
        }
        Status result = queue->result();
        const auto now = std::chrono::steady_clock::now();
        const bool is_held_up = !result && planner.is_pure && was_held_up(result.error());
        // The object of the previous attempt may still be being deleted.
        if (is_held_up || (!held_up && !result && result.error().sys_errno() == EBUSY)) {
            held_up = is_held_up ? result : held_up;
            if (now >= start + kMemberTimeout) {
                return held_up;
            }
            std::this_thread::sleep_for(kMemberPause);
            continue;
        }
        if (result || !is_overtaken(result.error()) || now > start + kContentionTimeout) {
            return result;
        }
        const auto took = std::chrono::ceil<std::chrono::milliseconds>(now - began);
        limit = std::min(std::max(limit, kContentionPauseFactor * took), kLongestContentionPause);
        std::this_thread::sleep_for(std::chrono::milliseconds(random() % limit.count()));
        limit *= 2;
    }
}

Status Daemon::attach(const Planner& planner, bool dry_run, const Listener& listener) {
    const auto attempt = [&] { return carry_out(planner, dry_run, listener); };
    Status first = attempt();
    if (first || first.error().sys_errno() != EADDRINUSE) {
        return first;
    }
    // Code::exists means that the first attempt could not be undone, so return the first error.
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
        copy_records();
    }
    must_reload_noted_ |= !outcome.is_partial;
    triggers_.after_run(outcome);
    if (const store::Loaded& read = agent_.records();
        !noted_ || read.revision >= noted_->revision) {
        update_keys(read);
    }
    activations_.refresh();
    if (!simulated_) {
        peers_.watch_silence();
    }
    update_pool_work();
    if (std::ranges::any_of(agent_.records().cluster.volumes, [](const auto& entry) {
            return entry.second.migration().is_source();
        })) {
        migrations_.notify();
    }
    reporter_.report_on(outcome, triggers_.hosts_wait());
    observations_.probe_if_overdue();
}

void Daemon::update_pool_work() {
    if (in_place_ && noted_) {
        noted_->cluster.key_ring = keys_.ring();
        repairer_.update(noted_->cluster, agent_.kernel());
        pools_.update_scrubs();
        pools_.update_inspections();
    }
}

/// Cancels the inspections that @p edits make obsolete. Otherwise the dry run of the request would
/// refuse to remove a device that a tool holds open.
void Daemon::cancel_inspections(const std::vector<Edit>& edits) {
    auto own = indexed_.catalog()->load(agent_.scope());
    if (!own) {
        return;
    }
    model::Cluster& cluster = own->cluster;
    for (const Edit& edit : edits) {
        apply(cluster, edit);
    }
    model::end_parts(cluster);
    pools_.cancel_obsolete(cluster);
}

}  // namespace dnvme::daemon
