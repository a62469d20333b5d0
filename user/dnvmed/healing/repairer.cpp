// SPDX-License-Identifier: Apache-2.0
#include "healing/repairer.h"

#include <algorithm>

#include <fmt/format.h>
#include <poll.h>
#include <spdlog/spdlog.h>

#include "healing/lost.h"
#include "model/checksums.h"
#include "model/cluster_keys.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/names.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/thin/thin.h"
#include "sys/dm/dm_events.h"
#include "sys/os/thread_pool.h"

namespace dnvme::daemon {

namespace {

using namespace std::chrono_literals;

constexpr auto kIdlePoll = 200ms;
/// A gate raises at most ten events a second, so the devices are polled for a while after a repair.
constexpr auto kBusyPoll = 2ms;
constexpr auto kBusyPollTime = 100ms;
/// The pause after a repair that has changed nothing.
constexpr auto kRepairPause = 100ms;
/// Parked I/O gets its last try after this time without progress. The longer time applies while a
/// member does not respond, and lets the agent drop that member first.
constexpr auto kRepairTimeout = 5s;
constexpr auto kUndecidedTimeout = 45s;
/// Lost blocks are examined again after this time, and for at most a twentieth of the time.
constexpr auto kFollowPause = 10s;
constexpr int kFollowShare = 20;
constexpr std::ptrdiff_t kBackgroundJobs = 2;
/// A job that exceeds this timeout stops delaying those of other legs.
constexpr auto kBackgroundTimeout = 60s;

template <class Value>
bool has_ended(const std::future<Value>& job) {
    return job.valid() && job.wait_for(0s) == std::future_status::ready;
}

std::string history_of(const v1::Leg& leg, const plan::KernelState& kernel) {
    std::string history = std::to_string(leg.epoch());
    for (const v1::LogicalDisk& member : leg.members()) {
        const auto connection = kernel.connections.find(model::logical_disk_nqn(member.uuid()));
        const plan::DmDevice* gate = plan::kRdataKind.find(kernel, model::gate_uuid(member));
        history += fmt::format(" {} {} {} {}", member.uuid(), static_cast<int>(member.sync()),
                               connection != kernel.connections.end() && connection->second.live,
                               gate == nullptr ? 0 : int{gate->leg});
    }
    return history;
}

}  // namespace

void Repairer::start() {
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void Repairer::use_keys(std::shared_ptr<const keys::KeyRing> ring) {
    const MutexLock lock(mutex_);
    key_ring_ = std::move(ring);
}

void Repairer::update(const model::Cluster& cluster, const plan::KernelState& kernel) {
    auto wanted = std::make_shared<std::map<LegId, Wanted>>();
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        const v1::Damage& damage = volume.scrub().damage();
        for (std::uint32_t i = 0; std::cmp_less(i, volume.legs_size()); i++) {
            const v1::Leg& leg = volume.legs(static_cast<int>(i));
            if (!leg.checksums() || volume.deleting() ||
                plan::kPoolKind.find(kernel, leg.uuid()) == nullptr) {
                continue;
            }
            (*wanted)[{.volume_uuid = volume.uuid(), .leg_uuid = leg.uuid()}] = {
                .history = history_of(leg, kernel),
                .lost = lost_blocks(damage, i),
                .has_unlocated =
                    !std::ranges::all_of(damage.lost(), &v1::Damage::Lost::is_located)};
        }
    }
    const MutexLock lock(mutex_);
    wanted_ = std::move(wanted);
}

/// A search takes time in proportion to the number of devices. Without parked I/O, searches use at
/// most a tenth of the time.
void Repairer::run(const std::stop_token& stop) {
    auto events = sys::DmEvents::open();
    Wakeup never;
    auto busy_until = Clock::now() + kBusyPollTime;
    while (!stop.stop_requested()) {
        if (!events) {  // device-mapper may not be loaded yet
            never.wait(stop, 1s);
            events = sys::DmEvents::open();
            busy_until = Clock::now() + kBusyPollTime;
            continue;
        }
        const bool is_busy = Clock::now() < busy_until;
        pollfd waiting{.fd = events->fd(), .events = POLLIN, .revents = 0};
        if (::poll(&waiting, 1, static_cast<int>((is_busy ? kBusyPoll : kIdlePoll).count())) > 0 ||
            is_busy) {
            const auto began = Clock::now();
            if (const Status armed = events->arm(); !armed) {
                events = pass(armed.error());
            }
            if (serve_parked()) {
                busy_until = Clock::now() + kBusyPollTime;
            } else if (!is_busy) {
                never.wait(
                    stop, std::chrono::ceil<std::chrono::milliseconds>(9 * (Clock::now() - began)));
            }
        }
        run_background();
    }
}

std::optional<repair::OwnedLeg> Repairer::load(const LegId& id) {
    auto loaded = catalog_.load({.names = {id.volume_uuid}});
    const v1::Volume* volume =
        loaded ? model::find_uuid(loaded->cluster.volumes, id.volume_uuid) : nullptr;
    if (volume == nullptr) {
        return std::nullopt;
    }
    const auto leg = std::ranges::find(volume->legs(), id.leg_uuid, &v1::Leg::uuid);
    if (leg == volume->legs().end()) {
        return std::nullopt;
    }
    keys::Secret key;
    if (leg->has_key()) {
        const MutexLock lock(mutex_);
        loaded->cluster.key_ring = key_ring_;
        key = model::unwrap_key(loaded->cluster, leg->key(), leg->uuid()).value_or(keys::Secret());
    }
    auto owned = repair::OwnedLeg::of(*volume, *leg, std::move(key));
    return owned ? std::optional(*std::move(owned)) : std::nullopt;
}

// ---- Parked I/O ----

/// The result is empty if no record has the device.
Repairer::LegId Repairer::leg_of(const std::string& device) {
    if (!legs_by_device_.contains(device)) {
        legs_by_device_.clear();
        const store::Loaded own = catalog_.load({.nodes = {node_}}).value_or(store::Loaded());
        for (const auto& [name, volume] : model::base_volumes(own.cluster)) {
            for (const v1::Leg& leg : volume.legs()) {
                for (const v1::LogicalDisk& member : leg.members()) {
                    for (const std::string& uuid : repair::parking_devices(member)) {
                        legs_by_device_[uuid] = {volume.uuid(), leg.uuid()};
                    }
                }
            }
        }
    }
    const auto known = legs_by_device_.find(device);
    return known == legs_by_device_.end() ? LegId() : known->second;
}

/// Returns true if any I/O is parked or being repaired. A service outlasts its job for a moment,
/// because the retried I/O may be parked again.
bool Repairer::serve_parked() {
    std::map<LegId, std::set<std::string>> parked;
    for (const std::string& device : repair::devices_with_parked_io()) {
        parked[leg_of(device)].insert(device);
    }
    const auto now = Clock::now();
    for (auto& [id, service] : services_) {
        if (has_ended(service.job)) {
            const repair::Outcome outcome = service.job.get();
            service.is_undecided = outcome.is_undecided;
            service.last_progress = outcome.has_written ? now : service.last_progress;
            service.next_job = outcome.has_written ? now : now + kRepairPause;
        }
    }
    std::erase_if(services_, [&](const auto& entry) {
        const Service& service = entry.second;
        return !service.job.valid() && !parked.contains(entry.first) && now > service.next_job + 1s;
    });
    for (const auto& [id, devices] : parked) {
        serve(id, devices, services_.try_emplace(id, Service{.last_progress = now}).first->second);
    }
    return !services_.empty();
}

void Repairer::serve(const LegId& id, const std::set<std::string>& devices, Service& service) {
    const auto now = Clock::now();
    if (service.job.valid() || now < service.next_job) {
        return;
    }
    const bool gives_up =
        now - service.last_progress > (service.is_undecided ? kUndecidedTimeout : kRepairTimeout);
    if (gives_up) {
        spdlog::error("leg {}: a medium error cannot be repaired, so it counts as an I/O error",
                      id.leg_uuid);
        service.last_progress = now;
    }
    if (auto leg = load(id)) {
        service.job = sys::run_in_pool([leg = *std::move(leg), gives_up, inbox = inbox_] {
            repair::Outcome outcome = repair::serve_parked(leg, gives_up);
            inbox->add({leg.volume_uuid, leg.leg.uuid(), outcome});
            return outcome;
        });
        return;
    }
    service.next_job = now + kRepairPause;
    for (const std::string& device : gives_up ? devices : std::set<std::string>()) {
        repair::retry_parked(device, true);
    }
}

// ---- Checks after a crash, and lost blocks ----

void Repairer::run_background() {
    std::shared_ptr<const std::map<LegId, Wanted>> wanted;
    {
        const MutexLock lock(mutex_);
        wanted = wanted_;
    }
    std::erase_if(background_, [&](const auto& entry) { return !wanted->contains(entry.first); });
    const auto now = Clock::now();
    std::ptrdiff_t running = 0;
    for (auto& [id, work] : background_) {
        if (has_ended(work.job)) {
            const auto next = work.job.get();
            if (work.job_checks) {
                work.check = next;
            } else {
                work.next_follow = now + std::max<Clock::duration>(
                                             kFollowPause, kFollowShare * (now - work.started));
            }
        }
        running += work.job.valid() && now < work.started + kBackgroundTimeout ? 1 : 0;
    }
    for (const auto& [id, its_state] : *wanted) {
        Background& work = background_[id];
        if (running < kBackgroundJobs && !work.job.valid()) {
            start_background(id, its_state, work);
            running += work.job.valid() ? 1 : 0;
        }
    }
}

void Repairer::start_background(const LegId& id, const Wanted& wanted, Background& work) {
    if (work.history != wanted.history) {
        work.history = wanted.history;
        work.check = 0;
    }
    const bool follows =
        !wanted.lost.empty() && (Clock::now() >= work.next_follow ||
                                 (wanted.has_unlocated && wanted.lost != work.followed));
    auto leg = follows || work.check ? load(id) : std::nullopt;
    if (!leg) {
        return;
    }
    work.started = Clock::now();
    work.job_checks = !follows;
    if (follows) {
        work.followed = wanted.lost;
        work.job = sys::run_in_pool([leg = *std::move(leg), lost = wanted.lost, inbox = inbox_] {
            inbox->add(follow_lost(leg, lost));
            return std::optional<std::uint64_t>();
        });
        return;
    }
    work.job = sys::run_in_pool([leg = *std::move(leg), first = *work.check, inbox = inbox_] {
        const repair::CheckProgress progress = repair::check_unchecked(leg, first);
        inbox->add({leg.volume_uuid, leg.leg.uuid(), progress.outcome});
        return progress.next;
    });
}

}  // namespace dnvme::daemon
