// SPDX-License-Identifier: Apache-2.0
#include "leader/coordinator.h"

#include <algorithm>
#include <chrono>
#include <span>

#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "cluster/feature_level.h"
#include "model/failover_timers.h"
#include "model/owner_change.h"
#include "model/ports.h"
#include "model/roles.h"
#include "rebalance/conversion.h"
#include "rebalance/node_rebalance.h"
#include "store/batches.h"
#include "store/codec.h"
#include "store/moved.h"

namespace dnvme::daemon {

namespace {

constexpr std::size_t kMostWrites = store::kEtcdLimits.writes;
/// A survey examines all volumes. In a large cluster, it is followed by a pause of this length for
/// each volume, so that it takes a bounded share of the leader's time.
constexpr std::chrono::microseconds kSurveyPause{500};
constexpr std::size_t kVolumesWithoutPause = 200;
/// If a batch fails, this many of its steps are tried one by one. Each try examines all volumes.
constexpr std::size_t kMostSingleSteps = 8;

store::Write note(const std::string& node, std::int64_t now_unix_s) {
    v1::OfflineMarker marker;
    marker.set_schema_version(store::kStatusVersion);
    marker.set_node(node);
    marker.set_since_unix_s(now_unix_s);
    return {.key = store::offline_marker_key(node), .value = marker.SerializeAsString()};
}

const v1::Volume& record_in(const v1::Volume& volume) {
    return volume;
}
template <class Found>
const v1::Volume& record_in(const Found& found) {
    return found.volume;
}

/// Truncates @p found to what fits into one transaction. Returns whether entries were dropped.
template <class Found>
bool cut_to_fit(std::vector<Found>& found) {
    const std::size_t fitting = store::count_fitting(
        found, [](const Found& one) -> const v1::Volume& { return record_in(one); });
    const bool are_more = fitting < found.size();
    found.resize(fitting);
    return are_more;
}

/// A change that commits only while this daemon is the leader.
store::Change as_leader(const store::Loaded& records, const store::Election& election) {
    store::Change change(records);
    change.require(election.proof());
    return change;
}

/// Whether the error is transient and affects all daemons alike.
bool passes(const Error& error) {
    return error.code() == Code::unavailable || error.code() == Code::unknown ||
           error.code() == Code::compacted;
}

/// Moves members away from busy TCP ports. If no port is free, returns no steps, and the nodes keep
/// reporting the busy ports.
std::vector<Step> busy_member_steps(const model::Cluster& recorded) {
    std::vector<Step> steps;
    if (recorded.busy_port_offsets.empty()) {
        return steps;
    }
    model::Cluster cluster = recorded;
    for (const v1::Volume& volume : model::assign_ports(recorded, cluster, {.members = true})
                                        .value_or(std::vector<v1::Volume>())) {
        steps.push_back(
            {.volume = volume,
             .words = {"members of volume " + volume.name() + " move away from busy TCP ports"}});
    }
    return steps;
}

std::set<std::string> names_of_nodes(const model::Cluster& cluster) {
    std::set<std::string> names;
    for (const auto& [name, node] : cluster.nodes) {
        names.insert(name);
    }
    return names;
}

/// Errors: those of model::assign_ports(), and conflict if several steps exceed one transaction.
Result<Batch> with_ports(const model::Cluster& recorded, std::vector<Step> steps) {
    model::Cluster cluster = recorded;
    std::set<std::string> names;
    for (const Step& step : steps) {
        model::put(cluster, step.volume);
        names.insert(step.volume.name());
    }
    auto volumes = model::assign_ports(recorded, cluster);
    if (!volumes) {
        return pass(volumes.error());
    }
    std::erase_if(*volumes, [&](const auto& volume) { return names.contains(volume.name()); });
    for (const std::string& name : names) {
        volumes->push_back(cluster.volumes.at(name));
    }
    if (steps.size() > 1 && cut_to_fit(*volumes)) {
        return fail(Code::conflict, "too many volumes need new ports");
    }
    return Batch{.steps = std::move(steps), .volumes = *std::move(volumes)};
}

}  // namespace

Batch make_batch(const model::Cluster& recorded, std::vector<Step> steps) {
    cut_to_fit(steps);
    if (auto all = steps.empty() ? Batch() : with_ports(recorded, steps)) {
        return *std::move(all);
    }
    Batch batch;
    for (const Step& step : std::span(steps).first(std::min(steps.size(), kMostSingleSteps))) {
        std::vector<Step> more = batch.steps;
        more.push_back(step);
        if (auto larger = with_ports(recorded, std::move(more))) {
            batch = *std::move(larger);
        } else if (larger.error().code() != Code::conflict) {
            spdlog::error("cannot move a part of volume {}: {}", step.volume.name(),
                          larger.error().message());
        }
    }
    return batch;
}

std::vector<store::Write> write_offline_markers(const std::set<std::string>& nodes,
                                                const store::Statuses& statuses,
                                                std::int64_t now_unix_s) {
    std::vector<store::Write> writes;
    for (const std::string& node : nodes) {
        if (writes.size() == kMostWrites) {
            return writes;
        }
        if (!statuses.online.contains(node) && !statuses.absent.contains(node)) {
            writes.push_back(note(node, now_unix_s));
        }
    }
    for (const auto& [node, marker] : statuses.absent) {
        if (writes.size() < kMostWrites &&
            (statuses.online.contains(node) || !nodes.contains(node))) {
            writes.push_back({.key = store::offline_marker_key(node), .value = std::nullopt});
        }
    }
    return writes;
}

Coordinator::~Coordinator() {
    {
        MutexLock lock(mutex_);
        stop_ = true;
        wake_.notify_all();
    }
    if (thread_.joinable()) {
        thread_.join();
    }
}

void Coordinator::start() {
    thread_ = std::thread([this] { run(); });
}

void Coordinator::poll() {
    MutexLock lock(mutex_);
    probes_ = true;
    wake_.notify_all();
}

void Coordinator::run() {
    do {
        is_blind_ = is_blind_ && !store::load(store_, {});
        const auto lease = registration_.lease();
        if (lease && is_blind_) {
            // The earlier resignation may not have reached the store.
            (void)store::Election(store_, store::kLeaderKey, node_, *lease).resign();
        } else if (lease) {
            campaign(*lease);
        }
    } while (wait(timers::kLeaderPeriod));
}

/// Campaigns and leads for as long as @p lease lasts and the records can be read.
void Coordinator::campaign(store::LeaseId lease) {
    store::Election election(store_, store::kLeaderKey, node_, lease);
    Clocks clocks;
    bool led = false;
    std::chrono::milliseconds pause{};
    do {
        const auto elected =
            election.campaign(led ? std::chrono::milliseconds(0) : timers::kLeaderPeriod);
        pause = elected && !*elected ? std::chrono::milliseconds(0) : timers::kLeaderPeriod;
        if (!elected) {
            spdlog::debug("{}", elected.error().message());
            continue;
        }
        if (*elected && !led) {
            spdlog::info("node {} is the cluster leader", node_);
            choice_.forget();
            frontends_.forget();
            steering_.forget();
            auto_rebuild_.reset();
            space_moves_.reset();
        }
        led = *elected;
        if (!led) {
            clocks = Clocks();
        }
        if (auto done = led ? lead(election, clocks) : Status(); !done) {
            const bool is_error = is_blind_ && !store::is_moved(done.error());
            spdlog::log(is_error ? spdlog::level::err : spdlog::level::debug, "as leader: {}",
                        done.error().message());
        }
        registration_.publish_clocks(clocks.by_majority(node_));
    } while (!is_blind_ && wait(pause) && registration_.lease() == lease);
    registration_.publish_clocks({});
    if (auto resigned = led ? election.resign() : Status(); !resigned) {
        spdlog::debug("{}", resigned.error().message());
    }
}

/// The loss of a node is handled in every round, whatever the size of the cluster.
Status Coordinator::lead(store::Election& election, Clocks& clocks) {
    const auto present = store_.list(store::kClusterKey);
    if (!present) {
        return pass(present.error());
    }
    Status done = reload(lost_, {.nodes = lost_.scope.nodes}, present->revision);
    store::Scope offline;
    for (const auto& [node, marker] : lost_.statuses.absent) {
        offline.nodes.insert(node);
    }
    done = done.and_then([&] { return reload(lost_, offline, present->revision); }).and_then([&] {
        return mark_offline_nodes(election, clocks);
    });
    if (!done) {
        return done;
    }
    if (replaces_owners_ && lost_.cluster.nodes.size() > 1) {
        auto lost = takeovers(
            lost_.cluster, lost_.statuses,
            offline_.count() == 0 ? std::nullopt : std::optional(unix_now() - offline_.count()));
        if (!lost.empty()) {
            return replace_lost(election, std::move(lost));
        }
    }
    if (auto raised = raise_feature_level(store_, lost_); !raised) {
        spdlog::debug("cannot raise the feature level: {}", raised.error().message());
    }
    return std::chrono::steady_clock::now() < next_survey_ ? Status()
                                                           : survey(election, present->revision);
}

Status Coordinator::reload(store::Loaded& records, const store::Scope& scope,
                           std::int64_t revision) {
    if (records.revision >= revision && records.scope.nodes == scope.nodes) {
        return {};
    }
    records = {};  // two copies of a large cluster would double the memory
    auto loaded = store::load(store_, scope, revision);
    if (!loaded) {
        is_blind_ = !passes(loaded.error());
        return pass(loaded.error());
    }
    records = std::move(*loaded);
    return {};
}

Status Coordinator::mark_offline_nodes(const store::Election& election, Clocks& clocks) {
    const std::int64_t now = unix_now();
    clocks.poll(lost_.statuses, node_, now);
    const auto writes = write_offline_markers(names_of_nodes(lost_.cluster), lost_.statuses, now);
    if (writes.empty()) {
        return {};
    }
    return store_.transact({election.proof()}, writes).map([](std::int64_t /*revision*/) {});
}

Status Coordinator::survey(const store::Election& election, std::int64_t revision) {
    const bool has_changed = std::exchange(surveyed_, 0) != revision;
    Status done = reload(records_, {.is_everything = true}, revision);
    if (done && records_.cluster.nodes.size() > 1) {
        done = change_volumes(election, has_changed);
    }
    if (done) {
        // A step that conflicts with a change just made fails, and is found again in the next
        // round.
        auto steps = auto_rebuild_.steps(records_.cluster, records_.statuses,
                                         std::chrono::steady_clock::now());
        if (steps.empty() && has_changed) {
            steps = conversion_steps(records_.cluster, records_.statuses, converts_all_);
        }
        if (steps.empty()) {
            steps = space_moves_.steps(records_.cluster, records_.statuses,
                                       std::chrono::steady_clock::now());
        }
        done = move_parts(election, make_batch(records_.cluster, std::move(steps)));
    }
    record_tasks(election);
    if (const std::size_t count = records_.cluster.volumes.size(); count > kVolumesWithoutPause) {
        next_survey_ = std::chrono::steady_clock::now() + count * kSurveyPause;
    }
    surveyed_ = done ? revision : 0;
    return done;
}

void Coordinator::record_tasks(const store::Election& election) {
    if (records_.revision == 0 || std::chrono::steady_clock::now() < next_tasks_) {
        return;
    }
    if (const Status recorded = tasks_.update(records_, election.proof(), unix_now_ms());
        !recorded) {
        spdlog::debug("cannot store the tasks: {}", recorded.error().message());
    }
    next_tasks_ = std::chrono::steady_clock::now() + TaskRecorder::kPeriod;
}

/// Makes one kind of change per round, so that the next decision sees its result.
Status Coordinator::change_volumes(const store::Election& election, bool has_changed) {
    if (const auto steered = steer_hosts(election); !steered || *steered) {
        return steered.map([](bool /*has_changed*/) {});
    }
    if (has_changed) {
        Batch batch = make_batch(records_.cluster, busy_member_steps(records_.cluster));
        if (!batch.steps.empty()) {
            return move_parts(election, batch);
        }
        if (auto retired = retired_frontends(records_.cluster); !retired.empty()) {
            return erase_frontends(election, std::move(retired));
        }
        batch = make_batch(records_.cluster, next_steps(records_.cluster, records_.statuses));
        if (!batch.steps.empty()) {
            return move_parts(election, batch);
        }
        auto filling = rebalance_nodes(records_.cluster, records_.statuses);
        batch = make_batch(records_.cluster, std::move(filling.steps));
        if (!batch.steps.empty()) {
            return move_parts(election, batch);
        }
        if (!filling.done.empty()) {
            return end_rebalancing(election, filling.done);
        }
    }
    if (auto reinstated = reinstate_frontends(election); !reinstated) {
        return reinstated;
    }
    return replaces_owners_ ? move_volumes(election) : Status();
}

Status Coordinator::replace_lost(const store::Election& election, std::vector<Takeover> found) {
    const bool are_more = cut_to_fit(found);
    std::vector<v1::Volume> volumes;
    volumes.reserve(found.size());
    for (Takeover& takeover : found) {
        const auto& marker = lost_.statuses.absent.at(takeover.lost);
        model::record_decision(takeover.volume, unix_now_ms(), marker.since_unix_s() * 1000);
        volumes.push_back(takeover.volume);
    }
    if (auto recorded = record(election, lost_, volumes); !recorded) {
        return recorded;
    }
    for (const Takeover& takeover : found) {
        spdlog::warn(
            "node {} is lost: volume {} {} under epoch {}", takeover.lost, takeover.volume.name(),
            takeover.volume.fenced() ? "is fenced there" : "fails over to node " + takeover.owner,
            takeover.volume.epoch());
    }
    if (are_more) {
        poll();
    }
    return {};
}

Status Coordinator::move_parts(const store::Election& election, const Batch& batch) {
    if (auto recorded = record(election, records_, batch.volumes); !recorded) {
        return recorded;
    }
    for (const Step& step : batch.steps) {
        spdlog::info("{}", fmt::join(step.words, "; "));
    }
    return {};
}

Status Coordinator::end_rebalancing(const store::Election& election,
                                    const std::vector<v1::Node>& nodes) {
    store::Change change = as_leader(records_, election);
    for (const v1::Node& node : nodes) {
        change.put(node);
    }
    if (auto recorded = change.commit(store_); !recorded) {
        return recorded;
    }
    for (const v1::Node& node : nodes) {
        spdlog::info("node {} has its share of the data: the rebalance is complete", node.name());
    }
    return {};
}

Status Coordinator::move_volumes(const store::Election& election) {
    auto found = choice_.moves(records_.cluster, records_.statuses,
                               std::chrono::steady_clock::now(), unix_now_ms());
    cut_to_fit(found);
    if (auto recorded = record(election, records_, found); !recorded) {
        return recorded;
    }
    for (const v1::Volume& volume : found) {
        spdlog::warn(
            "volume {} {} under epoch {}: {}", volume.name(),
            volume.fenced() ? "is fenced" : fmt::format("moves to controller {}", volume.owner()),
            volume.epoch(), volume.owner_change().reason());
    }
    return {};
}

Status Coordinator::erase_frontends(const store::Election& election,
                                    std::vector<v1::Volume> frontends) {
    cut_to_fit(frontends);
    store::Change change = as_leader(records_, election);
    for (const v1::Volume& frontend : frontends) {
        change.erase(frontend);
    }
    if (auto recorded = change.commit(store_); !recorded) {
        return recorded;
    }
    for (const v1::Volume& frontend : frontends) {
        spdlog::info("{} is fenced and removed", frontend.name());
    }
    return {};
}

Status Coordinator::reinstate_frontends(const store::Election& election) {
    auto found = frontends_.reinstated(records_.cluster, records_.statuses,
                                       std::chrono::steady_clock::now());
    cut_to_fit(found);
    if (auto recorded = record(election, records_, found); !recorded) {
        return recorded;
    }
    for (const v1::Volume& volume : found) {
        spdlog::info("volume {}: controller {} is reinstated", volume.name(),
                     model::frontend_number(volume));
        records_.cluster.volumes[volume.name()] = volume;
    }
    return {};
}

Result<bool> Coordinator::steer_hosts(const store::Election& election) {
    const auto changes = steering_.decide(records_.cluster, records_.statuses, replaces_owners_,
                                          std::chrono::steady_clock::now(), unix_now_ms());
    for (const HostSteering::Change& change : changes) {
        if (auto recorded = record(election, records_, change.volumes); !recorded) {
            return pass(recorded.error());
        }
        spdlog::warn("{}", fmt::join(change.words, "; "));
    }
    return !changes.empty();
}

/// Writes all volumes atomically, and only while this daemon is the leader.
Status Coordinator::record(const store::Election& election, const store::Loaded& records,
                           const std::vector<v1::Volume>& volumes) {
    if (volumes.empty()) {
        return {};
    }
    store::Change change = as_leader(records, election);
    for (const v1::Volume& volume : volumes) {
        change.put(volume);
    }
    return change.commit(store_);
}

/// Returns false if the thread must exit.
bool Coordinator::wait(std::chrono::milliseconds at_most) {
    const auto latest = std::chrono::steady_clock::now() + at_most;
    MutexLock lock(mutex_);
    while (!stop_ && !probes_ && std::chrono::steady_clock::now() < latest) {
        wake_.wait_until(mutex_, latest);
    }
    probes_ = false;
    return !stop_;
}

}  // namespace dnvme::daemon
