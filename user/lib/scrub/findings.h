// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "dnvme/v1/records.pb.h"

/// Operations on v1::Scrub, the record of a volume's scrubs. Pure.
namespace dnvme::scrub {

using Findings = google::protobuf::RepeatedPtrField<v1::ScrubFinding>;

inline constexpr std::uint64_t kDefaultRate = 100ULL << 20;

/// Returns the rate limit per member, in bytes per second.
std::uint64_t rate_of(const v1::Scrub& scrub);
/// Returns the progress of the current pass, 0-100.
std::uint32_t percent_done(const v1::Volume& volume);

/// Whether both have the same kind, leg and disks.
bool is_same_fault(const v1::ScrubFinding& a, const v1::ScrubFinding& b);
/// Whether @p finding shows that the member on @p disk is bad, and not merely that it differs.
bool blames(const v1::ScrubFinding& finding, const std::string& disk);
/// Adds @p finding to @p findings, or its size to the entry for the same fault.
void add_finding(Findings& findings, const v1::ScrubFinding& finding);
/// Returns the findings of earlier passes together with those of the current pass.
Findings known_findings(const v1::Scrub& scrub);
/// Formats a finding for the user, with its size, disks, leg and first offsets.
std::string describe(const v1::ScrubFinding& finding, v1::Redundancy redundancy);

/// Returns the time until the next scheduled pass, which is 0 if that is due. nullopt: there is no
/// schedule, or a pass is in progress.
std::optional<std::chrono::seconds> time_until_due(const v1::Scrub& scrub, std::int64_t now_unix_s);
/// Starts a pass at the beginning, after cancelling the current one, and advances the schedule.
void start_pass(v1::Scrub& scrub, std::int64_t now_unix_ms);
/// Ends the current pass. An incomplete pass cannot disprove earlier findings, so all are kept.
void cancel_pass(v1::Scrub& scrub);
/// Ends the current pass, whose findings replace the earlier ones.
void complete_pass(v1::Scrub& scrub, std::int64_t now_unix_ms);

}  // namespace dnvme::scrub
