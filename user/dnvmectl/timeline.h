// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dnvmectl/formatter.h"

namespace dnvme::ctl {

/// A step of a change of a volume's owner from one node to another.
struct Moment {
    std::int64_t at_unix_ms = 0;  ///< by the clock of who did it; 0: it has not come
    std::string what;
};

/// All that are on record, the oldest first.
std::vector<v1::Failover> failovers_of(const v1::VolumeView& view);

/// Of one of these, in the order in which they came; last those that have not.
std::vector<Moment> timeline(const v1::VolumeView& view, const v1::Failover& failover,
                             const DisksByUuid& disks);

/// Why it came to that, in a few words.
std::string cause_of(const v1::Failover& failover);
/// The time of its first moment; 0: unknown.
std::int64_t begin_of(const v1::Handover& handover);
/// From then until the owner served, in milliseconds; nothing: it has not.
std::optional<std::int64_t> duration_of(const v1::Handover& handover);

/// How the last change ended, as far as the owner's node knows; empty otherwise.
v1::Opening opening_of(const v1::VolumeView& view);

/// Of a moment that has come: after the first one of all.
std::int64_t milliseconds_after(const std::vector<Moment>& moments, const Moment& moment);

}  // namespace dnvme::ctl
