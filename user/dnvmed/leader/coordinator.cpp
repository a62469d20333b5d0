// SPDX-License-Identifier: Apache-2.0
#include "leader/coordinator.h"

#include <algorithm>
#include <chrono>

#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "model/busy_ports.h"
#include "model/failover_timers.h"
#include "model/owner_change.h"
#include "rebalance/node_rebalance.h"
#include "store/batches.h"
#include "store/codec.h"
#include "store/moved.h"

namespace dnvme::daemon {

namespace {

constexpr std::size_t kMostWrites = store::kEtcdLimits.writes;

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

/// If no port is free, the nodes keep reporting the busy ones.
std::vector<Step> busy_member_steps(const model::Cluster& recorded) {
    std::vector<Step> steps;
    if (recorded.busy_port_offsets.empty()) {
        return steps;
    }
    model::Cluster cluster = recorded;
    for (const v1::Volume& volume :
         model::move_busy_members(cluster).value_or(std::vector<v1::Volume>())) {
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

}  // namespace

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
        is_blind_ = is_blind_ && !store::load(store_);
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
            auto_rebuild_.reset();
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
        registration_.publish_clocks(clocks.wrong());
    } while (!is_blind_ && wait(pause) && registration_.lease() == lease);
    registration_.publish_clocks({});
    if (auto resigned = led ? election.resign() : Status(); !resigned) {
        spdlog::debug("{}", resigned.error().message());
    }
}

/// Reloads the records only if the store has changed, because loading them is expensive.
Status Coordinator::lead(store::Election& election, Clocks& clocks) {
    const auto present = store_.list(store::kClusterKey);
    if (!present) {
        return pass(present.error());
    }
    const bool has_changed = present->revision != read_;
    if (has_changed) {
        auto loaded = store::load(store_, present->revision);
        if (!loaded) {
            is_blind_ = !passes(loaded.error());
            return pass(loaded.error());
        }
        records_ = std::move(*loaded);
    }
    read_ = 0;
    if (auto done = judge(election, clocks, has_changed); !done) {
        return done;
    }
    read_ = present->revision;
    return {};
}

Status Coordinator::judge(const store::Election& election, Clocks& clocks, bool has_changed) {
    const std::int64_t now = unix_now();
    clocks.poll(records_.statuses, node_, now);
    const auto nodes = names_of_nodes(records_.cluster);
    const auto writes = write_offline_markers(nodes, records_.statuses, now);
    if (!writes.empty()) {
        const auto written = store_.transact({election.proof()}, writes);
        if (!written) {
            return pass(written.error());
        }
    }
    if (auto done = nodes.size() > 1 ? change_volumes(election, has_changed) : Status(); !done) {
        return done;
    }
    // A step that conflicts with a change just made fails, and is found again in the next round.
    return move_parts(election, auto_rebuild_.steps(records_.cluster, records_.statuses,
                                                    std::chrono::steady_clock::now()));
}

/// Makes one kind of change per round, so that the next decision sees its result.
Status Coordinator::change_volumes(const store::Election& election, bool has_changed) {
    if (replaces_owners_) {
        auto lost = takeovers(
            records_.cluster, records_.statuses,
            offline_.count() == 0 ? std::nullopt : std::optional(unix_now() - offline_.count()));
        if (!lost.empty()) {
            return replace_lost(election, std::move(lost));
        }
    }
    if (has_changed) {
        if (auto moved = busy_member_steps(records_.cluster); !moved.empty()) {
            return move_parts(election, std::move(moved));
        }
        if (auto retired = retired_frontends(records_.cluster); !retired.empty()) {
            return erase_frontends(election, std::move(retired));
        }
        auto steps = next_steps(records_.cluster, records_.statuses);
        if (!steps.empty()) {
            return move_parts(election, std::move(steps));
        }
        auto filling = rebalance_nodes(records_.cluster, records_.statuses);
        if (!filling.steps.empty()) {
            return move_parts(election, std::move(filling.steps));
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
        const auto& marker = records_.statuses.absent.at(takeover.lost);
        model::record_decision(takeover.volume, unix_now_ms(), marker.since_unix_s() * 1000);
        volumes.push_back(takeover.volume);
    }
    if (auto recorded = record(election, volumes); !recorded) {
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

Status Coordinator::move_parts(const store::Election& election, std::vector<Step> steps) {
    cut_to_fit(steps);
    std::vector<v1::Volume> volumes;
    volumes.reserve(steps.size());
    for (const Step& step : steps) {
        volumes.push_back(step.volume);
    }
    if (auto recorded = record(election, volumes); !recorded) {
        return recorded;
    }
    for (const Step& step : steps) {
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
    if (auto recorded = record(election, found); !recorded) {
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
    if (auto recorded = record(election, found); !recorded) {
        return recorded;
    }
    for (const v1::Volume& volume : found) {
        spdlog::info("volume {}: controller {} is reinstated", volume.name(),
                     volume.frontend_number());
        records_.cluster.volumes[volume.name()] = volume;
    }
    return {};
}

/// Writes all volumes atomically, and only while this daemon is the leader.
Status Coordinator::record(const store::Election& election,
                           const std::vector<v1::Volume>& volumes) {
    if (volumes.empty()) {
        return {};
    }
    store::Change change = as_leader(records_, election);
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
