// SPDX-License-Identifier: Apache-2.0
#include "core/status_reporter.h"

#include <algorithm>
#include <utility>

#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "health/node_status.h"

namespace dnvme::daemon {

namespace {

/// The poll interval for the connections of an offline node.
constexpr std::chrono::milliseconds kListen{500};
/// The delay of a status report after a run that no other node waits for, and the idle interval.
constexpr std::chrono::milliseconds kReportLater{2000};
constexpr std::chrono::milliseconds kReportAgain{10000};
/// The idle interval grows to kPollShare times the duration of a probe, up to this limit. A node
/// thus spends only a small share of its time on probing itself.
constexpr std::chrono::milliseconds kReportLatest{60000};
constexpr int kPollShare = 50;
/// Likewise, kReportLater grows to this multiple of the duration of a probe, up to kReportAgain.
constexpr int kReportLaterShare = 20;
/// The report delay during a switchover. The end of the switchover triggers an earlier report.
constexpr std::chrono::milliseconds kReportAfterOwnerChange{1000};

/// Other nodes may be waiting for a report. A single node can delay it.
bool has_other_nodes(const store::Loaded& records) {
    return records.cluster.nodes.size() > 1 || records.statuses.online.size() > 1;
}

}  // namespace

void StatusReporter::report_on(const Outcome& outcome, bool hosts_wait) {
    awaited_ = has_other_nodes(from_.agent.records()) ? std::max(awaited_, outcome.relevance)
                                                      : Relevance::none;
    const bool is_calm = outcome.settled() && !reports_shortage(reported_);
    if (hosts_wait) {
        report_in(kReportAfterOwnerChange);
    } else if (awaited_ == Relevance::part && is_calm && reported_.revision() != 0) {
        report_revision(outcome.revision);
    } else if (!is_calm && std::chrono::steady_clock::now() > reported_at_ + kReportLater) {
        // Runs that wait for a drain leave no idle time, but the leader may have to act.
        report_changes();
    } else if (awaited_ >= Relevance::part || !is_calm) {
        next_changes_.set(std::chrono::milliseconds(0), [this] { report_changes(); });
    } else {
        report_later();
    }
}

void StatusReporter::report_later() {
    report_in(std::clamp(kReportLaterShare * poll_took_, kReportLater, kReportAgain));
}

/// Updates only the volumes that partial runs have planned. A full report follows later.
void StatusReporter::report_changes() {
    const bool has_basis = reported_.revision() != 0 && !poll_failed_;
    const auto seen = has_basis ? from_.agent.observe_unreported() : std::nullopt;
    if (!seen) {
        report();
        return;
    }
    std::set<std::string> observed = *from_.agent.unreported();
    for (const auto& [name, volume] : seen->cluster.volumes) {
        observed.insert(volume.uuid());
    }
    report(*seen, &observed);
    report_later();
}

void StatusReporter::flush() {
    const auto& unreported = from_.agent.unreported();
    if (has_other_nodes(from_.agent.records()) && (!unreported || !unreported->empty())) {
        report_changes();
    } else if (reports_shortage(reported_)) {
        report();
    }
}

void StatusReporter::report() {
    const auto begin = std::chrono::steady_clock::now();
    auto seen = from_.agent.observe({.records = from_.records ? &*from_.records : nullptr});
    poll_took_ =
        std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - begin);
    if (seen) {
        next_report_.clear();
        report_in(std::clamp(kPollShare * poll_took_, kReportAgain, kReportLatest));
        report(*seen, nullptr);
        from_.probed(*std::move(seen), begin);
        return;
    }
    report_in(kReportAgain);
    // One failure may be transient. A status from a store outage would be outdated when it arrives.
    if (std::exchange(poll_failed_, true) && !from_.health.outage()) {
        publish(blind_status(reported_, from_.agent.node(), seen.error(), unix_now()));
    }
}

/// With @p is_awaited, publishes the status even if only its revision has changed.
void StatusReporter::publish(v1::NodeStatus status, bool is_awaited) {
    if (is_awaited || reports_changes(status, reported_)) {
        reported_ = status;
        from_.registration.publish(std::move(status));
    }
}

/// @p observed has the uuids of the volumes that @p seen covers, or is null if it covers all.
void StatusReporter::report(const Observation& seen, const std::set<std::string>* observed) {
    v1::NodeStatus status = make_status(seen, reported_, unix_now());
    from_.complete(seen, status);
    if (observed != nullptr) {
        add_unobserved(reported_, *observed, status);
    }
    from_.heartbeats.report(seen.cluster, seen.statuses, seen.kernel.peers, status);
    poll_failed_ = false;
    reported_at_ = std::chrono::steady_clock::now();
    next_changes_.clear();
    const bool further = std::exchange(awaited_, Relevance::none) != Relevance::none &&
                         status.revision() > reported_.revision();
    publish(std::move(status), further);
    from_.agent.note_reported(seen);
    listen();
}

void StatusReporter::listen() {
    if (!from_.records || reported_.revision() == 0 ||
        reports_offline_nodes(from_.records->statuses, reported_)) {
        return;
    }
    const auto exports = from_.kernel.probe_exports();
    if (!exports) {
        spdlog::error("cannot list the connected hosts: {}", exports.error().message());
        return;
    }
    v1::NodeStatus status = reported_;
    const auto next = from_.heartbeats.report(from_.records->cluster, from_.records->statuses,
                                              exports->peers, status);
    publish(std::move(status));
    if (next) {
        next_listen_.set(std::min(*next, kListen), [this] { listen(); });
    }
}

/// Publishes only a new revision. Nothing else has changed, and a full probe is slow on a large
/// node.
void StatusReporter::report_revision(std::int64_t revision) {
    awaited_ = Relevance::none;
    if (revision > reported_.revision()) {
        reported_.set_revision(revision);
        from_.registration.publish(reported_);
    }
}

void StatusReporter::report_in(std::chrono::milliseconds delay) {
    const auto at = std::chrono::steady_clock::now() + delay;
    if (next_report_.is_set() && report_at_ <= at) {
        return;
    }
    report_at_ = at;
    next_report_.set(delay, [this] { report(); });
}

}  // namespace dnvme::daemon
