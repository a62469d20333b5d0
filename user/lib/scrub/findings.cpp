// SPDX-License-Identifier: Apache-2.0
#include "scrub/findings.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "model/layout.h"
#include "model/redundancy.h"
#include "model/sparse.h"
#include "plan/layers/raid/raid.h"

namespace dnvme::scrub {
namespace {

v1::ScrubFinding* find_same_fault(Findings& findings, const v1::ScrubFinding& finding) {
    const auto found = std::find_if(findings.begin(), findings.end(), [&](const auto& other) {
        return is_same_fault(finding, other);
    });
    return found == findings.end() ? nullptr : &*found;
}

std::string fault_text(const v1::ScrubFinding& finding, v1::Redundancy redundancy) {
    const std::string size = format_size(finding.size_bytes());
    const std::string disks = fmt::format("disk{} {}", finding.disks_size() == 1 ? "" : "s",
                                          fmt::join(finding.disks(), ", "));
    if (finding.kind() == v1::ScrubFinding::UNREADABLE)
        return fmt::format("{} cannot be read on {}", size, disks);
    if (finding.kind() == v1::ScrubFinding::CORRUPT)
        return fmt::format("{} are corrupt on {}", size, disks);
    if (model::has_parity(redundancy))
        return fmt::format("{} of parity do not match the data on {}", size, disks);
    return fmt::format("{} differ between {}", size, disks);
}

}  // namespace

std::uint64_t rate_of(const v1::Scrub& scrub) {
    return scrub.bytes_per_s() == 0 ? kDefaultRate : scrub.bytes_per_s();
}

std::uint32_t percent_done(const v1::Volume& volume) {
    const v1::ScrubPass& current = volume.scrub().current();
    if (current.leg() >= static_cast<std::uint32_t>(volume.legs_size()))
        return 100;
    const v1::Leg& leg = volume.legs(static_cast<int>(current.leg()));
    std::uint64_t size = leg.pool_data_bytes();
    if (leg.checksums() && !leg.members().empty())
        size = model::span_bytes(leg);
    else if (model::has_parity(volume.redundancy()) && !leg.members().empty())
        size = leg.members(0).size_bytes() - plan::kRaidMetadata;
    const double share =
        current.in_data() && current.position_bytes() < size
            ? static_cast<double>(current.position_bytes()) / static_cast<double>(size)
            : static_cast<double>(current.in_data());
    return static_cast<std::uint32_t>(100 * (current.leg() + share) / volume.legs_size());
}

bool is_same_fault(const v1::ScrubFinding& a, const v1::ScrubFinding& b) {
    return a.kind() == b.kind() && a.leg() == b.leg() && std::ranges::equal(a.disks(), b.disks());
}

bool blames(const v1::ScrubFinding& finding, const std::string& disk) {
    return std::ranges::count(finding.disks(), disk) != 0 &&
           (finding.kind() != v1::ScrubFinding::MISMATCH || finding.disks_size() == 1);
}

void add_finding(Findings& findings, const v1::ScrubFinding& finding) {
    if (v1::ScrubFinding* same = find_same_fault(findings, finding))
        same->set_size_bytes(same->size_bytes() + finding.size_bytes());
    else
        *findings.Add() = finding;
}

Findings known_findings(const v1::Scrub& scrub) {
    Findings known = scrub.findings();
    for (const v1::ScrubFinding& finding : scrub.current().findings()) {
        if (v1::ScrubFinding* same = find_same_fault(known, finding))
            same->set_size_bytes(std::max(same->size_bytes(), finding.size_bytes()));
        else
            *known.Add() = finding;
    }
    return known;
}

std::string describe(const v1::ScrubFinding& finding, v1::Redundancy redundancy) {
    if (finding.kind() == v1::ScrubFinding::METADATA)
        return fmt::format("the pool metadata of leg {} is damaged, so not all data was checked",
                           finding.leg());
    return fmt::format("{} (leg {}, first at disk offset {})", fault_text(finding, redundancy),
                       finding.leg(), fmt::join(finding.offsets_bytes(), ", "));
}

/// A start that is more than two intervals away was scheduled while the clock was ahead.
std::optional<std::chrono::seconds> time_until_due(const v1::Scrub& scrub,
                                                   std::int64_t now_unix_s) {
    if (scrub.interval_s() == 0 || scrub.has_current())
        return std::nullopt;
    const std::int64_t next = scrub.next_unix_s();
    const bool is_ahead =
        next > now_unix_s && next <= now_unix_s + 2 * std::int64_t{scrub.interval_s()};
    return std::chrono::seconds(is_ahead ? next - now_unix_s : 0);
}

void start_pass(v1::Scrub& scrub, std::int64_t now_unix_ms) {
    const bool has_same_id = scrub.current().started_unix_ms() == now_unix_ms;
    cancel_pass(scrub);
    scrub.mutable_current()->set_started_unix_ms(has_same_id ? now_unix_ms + 1 : now_unix_ms);
    if (scrub.interval_s() != 0)
        scrub.set_next_unix_s(now_unix_ms / 1000 + scrub.interval_s());
}

void cancel_pass(v1::Scrub& scrub) {
    *scrub.mutable_findings() = known_findings(scrub);
    scrub.clear_current();
}

void complete_pass(v1::Scrub& scrub, std::int64_t now_unix_ms) {
    *scrub.mutable_findings() = scrub.current().findings();
    scrub.set_checked_bytes(scrub.current().checked_bytes());
    scrub.set_completed_unix_ms(now_unix_ms);
    scrub.clear_current();
}

}  // namespace dnvme::scrub
