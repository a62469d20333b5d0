// SPDX-License-Identifier: Apache-2.0
#include "core/run_triggers.h"

#include <algorithm>
#include <random>

#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <systemd/sd-daemon.h>

#include "base/unix_time.h"
#include "store/moved.h"

namespace dnvme::daemon {

namespace {

/// How soon a host that has lost one portal is offered the next one.
constexpr std::chrono::milliseconds kPollPortals{1000};
/// The resolution of the time of the first I/O after a failover.
constexpr std::chrono::milliseconds kPollForIo{100};

constexpr std::chrono::milliseconds kPollStamps{1000};

std::string status_words(const Outcome& outcome) {
    if (outcome.settled()) {
        return "the node is in the desired state";
    }
    if (outcome.broken) {
        return outcome.broken->message();
    }
    if (!outcome.failed.empty()) {
        return outcome.failed.begin()->second.message();
    }
    return fmt::format("{} volume(s) are waiting: see 'dnvmectl volume list'",
                       outcome.down.size() + outcome.growing.size());
}

}  // namespace

RunTriggers::RunTriggers(StateThread& thread, Agent& agent, const std::atomic<bool>& is_registered)
    : agent_(agent),
      is_registered_(is_registered),
      backoff_(std::random_device{}()),
      retry_(thread),
      next_poll_(thread),
      next_portals_(thread),
      next_stamps_(thread),
      devices_(thread, [this] { devices_changed(); }),
      dm_(thread, [this] { dm_changed(); }) {}

void RunTriggers::watch_kernel(bool polls_stamps) {
    for (const Status& started : {devices_.start(), dm_.start()}) {
        if (!started) {
            spdlog::error("{}", started.error().message());
        }
    }
    if (polls_stamps) {
        poll_stamps();
    }
}

void RunTriggers::after_run(const Outcome& outcome) {
    schedule(outcome);
    poll_for_io();
    poll_portals();
    hosts_wait_ = !outcome.broken && outcome.failed.empty() && !outcome.has_served &&
                  is_in_owner_change(agent_.node(), agent_.records().cluster, unix_now_ms());
    devices_.hurry(hosts_wait_ && !outcome.down.empty());
}

/// Reconciles when paths or members have returned or grown. Connections that the agent made itself
/// are already known.
void RunTriggers::devices_changed() {
    const auto& cluster = agent_.records().cluster;
    if (is_registered_ && !(cluster.heads.empty() && cluster.volumes.empty()) &&
        ((!agent_.last().settled() && !hosts_wait_) || agent_.sees_devices_change())) {
        agent_.reconcile();
    }
}

void RunTriggers::poll_stamps() {
    if (is_registered_ && agent_.poll_stamps()) {
        agent_.reconcile();
    }
    next_stamps_.set(kPollStamps, [this] { poll_stamps(); });
}

/// A member gate may be holding I/O, or an array may have finished a rebuild.
void RunTriggers::dm_changed() {
    if (is_registered_ && agent_.sees_members_change()) {
        agent_.reconcile({}, {.is_partial = true});
    }
}

/// The result is published with the next status report.
void RunTriggers::poll_for_io() {
    if (!agent_.poll_for_io()) {
        return;
    }
    next_poll_.set(kPollForIo, [this] { poll_for_io(); });
}

/// No event reports that a host has lost one of the portals of this node.
void RunTriggers::poll_portals() {
    if (!agent_.has_portals()) {
        return;
    }
    next_portals_.set(kPollPortals, [this] {
        if (is_registered_ && agent_.sees_hosts_move()) {
            agent_.reconcile();
        } else {
            poll_portals();
        }
    });
}

/// No event reports a disk label that becomes readable or unreadable, or changes that other
/// software makes to nvmet.
void RunTriggers::follow_changes(const Observation& seen) {
    if (is_registered_ && !agent_.last().broken &&
        ((agent_.last().settled() && seen.disks.uuids() != agent_.disks().uuids()) ||
         agent_.has_drifted(seen))) {
        reconcile_soon();
    }
}

void RunTriggers::schedule(const Outcome& outcome) {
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
    if (!outcome.settled() && !(outcome.broken && store::is_moved(*outcome.broken))) {
        spdlog::warn("the node is not in the desired state: next attempt in {} ms", delay.count());
    }
    retry_.set(delay, [this] { agent_.reconcile(); });
}

/// Any run cancels the timer, so the next one must be full even if a request starts it.
void RunTriggers::reconcile_soon() {
    agent_.require_full_run();
    retry_.set(std::chrono::milliseconds(0), [this] { agent_.reconcile(); });
}

}  // namespace dnvme::daemon
