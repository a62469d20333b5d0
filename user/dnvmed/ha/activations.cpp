// SPDX-License-Identifier: Apache-2.0
#include "ha/activations.h"

#include <algorithm>
#include <random>
#include <utility>

#include <fmt/format.h>
#include <linux/nvme-mpath-ext.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "ha/stuck_owner.h"
#include "model/controllers.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/tie_breaker.h"
#include "model/topology.h"
#include "plan/policy/reach.h"
#include "store/batches.h"
#include "store/codec.h"
#include "store/records.h"

namespace dnvme::daemon {

namespace {

/// The largest batch. Further commands wait for the next one.
constexpr std::size_t kMostCommands = 256;
/// Heads that lose the same target send their commands one after another, and the changes should
/// share one run of the agent. These are the waits for the next command and for the whole batch.
constexpr std::chrono::milliseconds kNextCommand{20};
constexpr std::chrono::milliseconds kAllCommands{200};

/// Whether the controller is becoming the owner, but does not serve yet.
bool is_in_progress(const plan::ActivationAnswer& answer) {
    return answer.state == NVME_MPATH_EXT_STATE_ACTIVATING && answer.retry_100ms != 0;
}

/// Whether the frontend is live and has served I/O. A later failure, such as while a member
/// rejoins, is then no reason to refuse hosts: a frontend gets its legs only after the previous
/// owner is fenced.
bool has_opened(const v1::Volume& volume, const plan::KernelState& kernel) {
    const plan::DmDevice* frontend = plan::live_frontend(volume, kernel);
    return frontend != nullptr && !frontend->suspended && model::has_served(volume);
}

/// UUIDs of the volumes that run without @p node, and whose data that node could not reach. A head
/// that activated such a volume there would move it back and forth, and no node would serve it.
std::set<std::string> out_of_reach(const store::Loaded& records, const std::string& node) {
    const model::Topology topology(records.cluster);
    std::set<std::string> volumes;
    for (const auto& [name, volume] : records.cluster.volumes) {
        if (model::is_left_out(topology, volume, node) ||
            (!model::is_in_sync(volume) &&
             is_cut_off_from_data(topology, records.statuses, volume, node))) {
            volumes.insert(volume.uuid());
        }
    }
    return volumes;
}

std::string words(const sys::CommandDevice::Received& received) {
    return fmt::format("host {} at {}", received.command.host_nqn, received.command.subsystem_nqn);
}

/// The answer if the compare-and-swap fails (invariant 3). The host asks again, and is then
/// answered from the winner's record.
plan::ActivationAnswer lost_race(const v1::Volume& asked) {
    const bool joint = model::is_active_active(asked);
    return {.status = NVME_MPATH_EXT_SC_IN_PROGRESS,
            .state = joint ? std::uint8_t{NVME_MPATH_EXT_STATE_ACTIVE}
                           : std::uint8_t{NVME_MPATH_EXT_STATE_STANDBY},
            .epoch = joint ? 0 : asked.epoch()};
}

}  // namespace

/// Commands whose changes are recorded in one transaction.
struct Activations::Group {
    store::Change change;
    std::size_t records = 0;
    /// Each command, with its answer if the transaction fails.
    std::vector<std::pair<Received, plan::ActivationAnswer>> commands{};

    explicit Group(const store::Loaded& loaded) : change(loaded) {}

    [[nodiscard]] bool takes(const std::vector<v1::Volume>& volumes) const {
        return records + volumes.size() <= store::kEtcdLimits.writes;
    }
    void add(const Received& received, const std::vector<v1::Volume>& volumes,
             const store::Loaded& loaded) {
        commands.emplace_back(received,
                              lost_race(loaded.cluster.volumes.at(volumes.front().name())));
        records += volumes.size();
        for (v1::Volume volume : volumes) {
            spdlog::info("{}: volume {} {} under epoch {}", words(received), volume.name(),
                         volume.fenced() ? "is fenced"
                                         : fmt::format("is owned by controller {}", volume.owner()),
                         volume.epoch());
            model::record_decision(volume, unix_now_ms());
            change.put(volume);
        }
    }
};

Activations::Activations(store::Store& store, sys::Kernel& kernel, Agent& agent,
                         StateThread& thread, std::chrono::milliseconds timeout)
    : store_(store),
      kernel_(kernel),
      agent_(agent),
      timeout_(timeout),
      next_(thread),
      watch_(thread),
      retry_(thread),
      backoff_(std::random_device{}()) {}

void Activations::refresh() {
    if (serving_) {
        return;
    }
    if (!is_wanted()) {
        close();
    } else if (!device_ && !retry_.is_set()) {
        open();
    }
    // Hosts are waiting, so answer them before processing the events of the new devices.
    if (!waiting_.empty()) {
        finish(std::exchange(waiting_, {}));
    }
}

bool Activations::is_wanted() const {
    const model::Cluster& cluster = agent_.records().cluster;
    const model::Topology topology(cluster);
    return std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        const v1::Volume& volume = entry.second;
        return !volume.deleting() &&
               (!volume.standbys().empty() || model::is_active_active(volume)) &&
               topology.has_controller_on(volume, agent_.node());
    });
}

void Activations::open() {
    auto device = kernel_.open_commands();
    if (!device) {
        lose(device.error());
        return;
    }
    device_ = std::move(*device);
    if (auto watched = watch_.set(device_->fd(), [this] { serve(); }); !watched) {
        lose(watched.error());
        return;
    }
    spdlog::info("hosts can change the owners of volumes");
}

void Activations::close() {
    watch_.clear();
    retry_.clear();
    waiting_.clear();
    device_.reset();
    backoff_.reset();
}

void Activations::lose(const Error& error) {
    watch_.clear();
    waiting_.clear();
    device_.reset();
    const auto delay = backoff_.next();
    spdlog::error("hosts cannot change the owners of volumes: {}; next attempt in {} ms",
                  error.message(), delay.count());
    retry_.set(delay, [this] { refresh(); });
}

void Activations::serve() {
    if (!device_) {
        return;
    }
    serving_ = true;
    const std::vector<Received> commands = take();
    std::vector<Group> groups;
    if (auto looked = poll_records(); !looked) {
        answer_all(commands, looked.error());
    } else {
        take_up(commands, groups);
        if (std::vector<Waiting> waiting = record(groups); !waiting.empty()) {
            agent_.reconcile();
            finish(std::move(waiting));
        }
    }
    serving_ = false;
    await_first();
    if (!groups.empty()) {
        refresh();
    }
}

/// Reloads the records only if the store has changed, because a host queries each of its paths
/// repeatedly while one is missing.
Status Activations::poll_records() {
    const auto now = store_.list(store::kClusterKey);
    if (!now) {
        return pass(now.error());
    }
    if (now->revision == records_.revision) {
        return {};
    }
    auto loaded = store::load(store_, agent_.scope(), now->revision);
    if (!loaded) {
        return pass(loaded.error());
    }
    records_ = std::move(*loaded);
    return {};
}

std::vector<Activations::Received> Activations::take() {
    std::vector<Received> commands;
    const Clock::time_point until = Clock::now() + kAllCommands;
    bool changes = false;
    while (commands.size() < kMostCommands) {
        if (changes && Clock::now() < until && !device_->has_more(kNextCommand)) {
            break;
        }
        auto received = device_->read();
        if (!received) {
            lose(received.error());
            return {};
        }
        if (!*received) {
            break;
        }
        backoff_.reset();
        changes = changes || (*received)->command.action != NVME_MPATH_EXT_QUERY;
        commands.push_back(std::move(**received));
    }
    return commands;
}

void Activations::take_up(const std::vector<Received>& commands, std::vector<Group>& groups) {
    plan::Readiness ready = readiness();
    for (const Received& received : commands) {
        const auto verdict = plan::decide(received.command, records_.cluster, ready);
        if (verdict.changes.empty()) {
            if (is_in_progress(verdict.answer) && timeout_.count() != 0) {
                waiting_.push_back(wait_for(received));
            } else {
                answer(received, verdict.answer);
            }
            continue;
        }
        if (groups.empty() || !groups.back().takes(verdict.changes)) {
            groups.emplace_back(records_);
        }
        groups.back().add(received, verdict.changes, records_);
        for (const v1::Volume& volume : verdict.changes) {
            for (const v1::Volume* one :
                 model::volumes_on(records_.cluster, model::leg_set_of(volume))) {
                ready.busy.insert(one->uuid());
            }
        }
    }
}

std::vector<Activations::Waiting> Activations::record(std::vector<Group>& groups) {
    std::vector<Waiting> waiting;
    for (Group& group : groups) {
        const Status written = group.change.commit(store_);
        if (!written) {
            spdlog::error("cannot record the owner changes that hosts requested: {}",
                          written.error().message());
        }
        for (const auto& [received, otherwise] : group.commands) {
            if (written) {
                waiting.push_back(wait_for(received));
            } else {
                answer(received, otherwise);
            }
        }
    }
    return waiting;
}

void Activations::finish(std::vector<Waiting> waiting) {
    const auto looked = poll_records();
    const Clock::time_point now = Clock::now();
    const plan::Readiness ready = readiness();
    for (Waiting& one : waiting) {
        const Received& received = one.received;
        if (!looked) {
            answer_all({received}, looked.error());
            continue;
        }
        const auto done = plan::conclude(received.command, records_.cluster, ready);
        if (is_in_progress(done) && now < one.until) {
            waiting_.push_back(std::move(one));
            continue;
        }
        spdlog::info("reply to {}: status {:#x}, state {}, epoch {}", words(received), done.status,
                     done.state, done.epoch);
        answer(received, done);
    }
    await_first();
}

/// Sets a timer for the earliest deadline of the waiting commands. Each run of the agent also
/// checks them.
void Activations::await_first() {
    const auto first = std::ranges::min_element(waiting_, {}, &Waiting::until);
    if (first == waiting_.end()) {
        return;
    }
    const auto delay = std::chrono::ceil<std::chrono::milliseconds>(
        std::max(first->until - Clock::now(), Clock::duration::zero()));
    auto poll = [this] { finish(std::exchange(waiting_, {})); };
    next_.set(delay, std::move(poll));
}

void Activations::answer_all(const std::vector<Received>& commands, const Error& why) {
    for (const Received& received : commands) {
        spdlog::error("{}: {}", words(received), why.message());
        answer(received, {.status = NVME_MPATH_EXT_SC_NO_AGENT});
    }
}

void Activations::answer(const Received& received, const plan::ActivationAnswer& answer) {
    if (!device_) {
        return;
    }
    const Status answered = device_->answer(received.id, answer);
    if (!answered && answered.error().code() == Code::not_found) {
        spdlog::warn("cannot reply to {}: {}", words(received), answered.error().message());
    } else if (!answered) {
        lose(answered.error());
    }
}

plan::Readiness Activations::readiness() const {
    plan::Readiness readiness{.down = out_of_reach(records_, agent_.node()),
                              .failed = {},
                              .busy = {},
                              .node = agent_.node()};
    readiness.kernel = &agent_.kernel();
    readiness.now_unix_ms = unix_now_ms();
    readiness.timeout = agent_.settings().timeout;
    readiness.blind = agent_.last().broken.has_value();
    for (const auto& [volume, why] : agent_.last().down) {
        readiness.down.insert(volume);
    }
    for (const auto& [owner, error] : agent_.last().failed) {
        readiness.failed.insert(owner);
    }
    for (const auto& [node, status] : records_.statuses.online) {
        readiness.online.insert(node);
    }
    // A command can arrive before the watch reports that another node has changed the owner.
    const auto& known = agent_.records().cluster.volumes;
    for (const auto& [name, volume] : records_.cluster.volumes) {
        const auto was = known.find(name);
        if (was == known.end() || was->second.epoch() != volume.epoch()) {
            readiness.failed.insert(volume.uuid());
        } else if (readiness.failed.contains(volume.uuid()) &&
                   has_opened(volume, agent_.kernel())) {
            readiness.failed.erase(volume.uuid());
        }
    }
    return readiness;
}

}  // namespace dnvme::daemon
