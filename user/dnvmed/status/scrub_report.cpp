// SPDX-License-Identifier: Apache-2.0
#include "status/scrub_report.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "model/multi_active.h"
#include "model/redundancy.h"
#include "scrub/findings.h"

namespace dnvme::daemon {

namespace {

/// The findings of all parts, with the leg numbers that `volume show` uses.
std::vector<v1::ScrubFinding> findings_of_parts(const std::vector<const v1::Volume*>& parts) {
    std::vector<v1::ScrubFinding> all;
    for (std::uint32_t part = 0; part < parts.size(); ++part) {
        for (v1::ScrubFinding finding : scrub::known_findings(parts[part]->scrub())) {
            finding.set_leg(finding.leg() + part);
            all.push_back(std::move(finding));
        }
    }
    return all;
}

bool is_read_error(const v1::ScrubFinding& finding) {
    return finding.kind() == v1::ScrubFinding::UNREADABLE;
}

std::string repair_advice(const std::string& name, v1::Redundancy redundancy,
                          const v1::ScrubFinding& finding) {
    if (finding.kind() == v1::ScrubFinding::METADATA) {
        return fmt::format("run 'dnvmectl volume check-pool {} --repair', then scrub again", name);
    }
    if (!model::has_raid(redundancy)) {
        return "no other copy exists: overwrite the affected data or restore it from a backup, "
               "then scrub again";
    }
    const std::string command = "dnvmectl volume repair " + name;
    if (finding.kind() != v1::ScrubFinding::MISMATCH) {
        return fmt::format("run '{} --disk {}'", command, fmt::join(finding.disks(), " --disk "));
    }
    return fmt::format(
        "find the bad disk and run '{} --disk DISK'{}", command,
        model::has_parity(redundancy) ? ", or use --parity if the data is right" : "");
}

std::string describe_findings(const scrub::Findings& findings, v1::Redundancy redundancy) {
    std::vector<std::string> texts;
    for (const v1::ScrubFinding& finding : findings) {
        texts.push_back(scrub::describe(finding, redundancy));
    }
    return texts.empty() ? "no problem found" : fmt::format("{}", fmt::join(texts, "; "));
}

}  // namespace

std::vector<const v1::Volume*> scrubbed_parts(const model::Cluster& cluster,
                                              const v1::Volume& volume) {
    return model::is_multi_active(volume) ? model::legs_of(cluster, volume) : std::vector{&volume};
}

std::optional<v1::ScrubView> view_scrub(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto parts = scrubbed_parts(cluster, volume);
    if (std::ranges::none_of(parts, &v1::Volume::has_scrub)) {
        return std::nullopt;
    }
    const v1::Scrub& first = parts.front()->scrub();
    v1::ScrubView view;
    view.set_bytes_per_s(scrub::rate_of(first));
    view.set_interval_s(first.interval_s());
    view.set_next_unix_s(first.next_unix_s());
    std::int64_t completed_unix_ms = first.completed_unix_ms();
    std::size_t percents = 0;
    for (const v1::Volume* part : parts) {
        const v1::Scrub& record = part->scrub();
        view.set_running(view.running() || record.has_current());
        view.set_started_unix_ms(
            std::max(view.started_unix_ms(), record.current().started_unix_ms()));
        view.set_checked_bytes(view.checked_bytes() + record.checked_bytes());
        view.set_paused(view.paused().empty() ? record.current().paused() : view.paused());
        percents += record.has_current() ? scrub::percent_done(*part) : 100;
        completed_unix_ms = std::min(completed_unix_ms, record.completed_unix_ms());
    }
    view.set_percent(view.running() ? static_cast<std::uint32_t>(percents / parts.size()) : 0);
    view.set_completed_unix_s(completed_unix_ms / 1000);
    view.set_completed_unix_ms(completed_unix_ms);
    for (const v1::ScrubFinding& finding : findings_of_parts(parts)) {
        view.add_findings(scrub::describe(finding, parts.front()->redundancy()));
        if (is_read_error(finding)) {
            view.set_unreadable_bytes(view.unreadable_bytes() + finding.size_bytes());
        } else {
            view.set_mismatch_bytes(view.mismatch_bytes() + finding.size_bytes());
        }
    }
    return view;
}

health::Problems scrub_problems(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto parts = scrubbed_parts(cluster, volume);
    health::Problems problems;
    for (const bool unreadable : {false, true}) {
        auto findings = findings_of_parts(parts);
        std::erase_if(findings, [&](const auto& one) { return is_read_error(one) != unreadable; });
        if (findings.empty()) {
            continue;
        }
        // Show the finding with the highest kind, which is the most specific about the cause.
        const auto& shown = *std::ranges::max_element(findings, {}, &v1::ScrubFinding::kind);
        const v1::Redundancy redundancy = parts.front()->redundancy();
        problems.push_back(health::problem(
            unreadable ? health::kVolumeUnreadable : health::kVolumeMismatch, volume.name(),
            fmt::format("{}{}; {}", scrub::describe(shown, redundancy),
                        findings.size() == 1 ? "" : "; 'volume show' lists more",
                        repair_advice(volume.name(), redundancy, shown))));
    }
    return problems;
}

std::string describe_last_scrub(const v1::Volume& part) {
    return fmt::format("finished after checking {}: {}", format_size(part.scrub().checked_bytes()),
                       describe_findings(part.scrub().findings(), part.redundancy()));
}

std::vector<std::string> scrub_events(const v1::Volume& before, const v1::Volume& now) {
    const v1::Scrub& was = before.scrub();
    const v1::Scrub& is = now.scrub();
    const bool is_same_pass = was.current().started_unix_ms() == is.current().started_unix_ms();
    std::vector<std::string> events;
    if (was.completed_unix_ms() != is.completed_unix_ms()) {
        events.push_back("scrub " + describe_last_scrub(now));
    } else if (was.has_current() && !is_same_pass) {
        events.emplace_back("scrub was cancelled");
    }
    if (is.has_current() && !is_same_pass) {
        events.emplace_back(is.current().recompute_parity().empty()
                                ? "scrub started"
                                : "scrub started; parity is recomputed first");
    }
    for (const v1::ScrubFinding& finding : is.current().findings()) {
        if (!is_same_pass || std::ranges::none_of(was.current().findings(), [&](const auto& old) {
                return scrub::is_same_fault(old, finding);
            })) {
            events.push_back("scrub found a problem: " +
                             scrub::describe(finding, now.redundancy()));
        }
    }
    return events;
}

}  // namespace dnvme::daemon
