// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "dnvme/v1/records.pb.h"

/// Operations on v1::Scrub, the record of a volume's scrubs. Pure.
namespace dnvme::scrub {

using Findings = google::protobuf::RepeatedPtrField<v1::ScrubFinding>;

inline constexpr std::uint64_t kDefaultRate = 100ULL << 20;

/// The rate limit in bytes per second and member.
std::uint64_t rate_of(const v1::Scrub& scrub);
/// The progress of the current pass, 0 to 100.
std::uint32_t percent_done(const v1::Volume& volume);

/// Whether both have the same kind, leg and disks.
bool is_same_fault(const v1::ScrubFinding& a, const v1::ScrubFinding& b);
/// Whether @p finding shows that the member on @p disk is bad, and not merely that it differs.
bool blames(const v1::ScrubFinding& finding, const std::string& disk);
/// Adds @p finding to @p findings, or its size to the entry for the same fault.
void add_finding(Findings& findings, const v1::ScrubFinding& finding);
/// The findings of earlier passes together with those of the current pass.
Findings known_findings(const v1::Scrub& scrub);
/// Such as "4 MiB differ between disks d1, d2 (leg 0, first at disk offset 1048576, 1048576)".
std::string describe(const v1::ScrubFinding& finding, v1::Redundancy redundancy);

/// Starts a pass at the beginning, after cancelling the current one, and advances the schedule.
void start_pass(v1::Scrub& scrub, std::int64_t now_unix_ms);
/// Ends the current pass. An incomplete pass cannot disprove earlier findings, so all are kept.
void cancel_pass(v1::Scrub& scrub);
/// Ends the current pass, whose findings replace the earlier ones.
void complete_pass(v1::Scrub& scrub, std::int64_t now_unix_ms);

}  // namespace dnvme::scrub
