// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "sys/dm/raid_superblock.h"

/// Finds the members of a leg that are certainly current, although the newest copy of its record
/// may be older than the last state of the store. See Documentation/internals/recovery.md. Pure.
namespace dnvme::recovery {

/// What the scans show of one member.
struct Evidence {
    std::string disk_name;
    /// nullopt: the member was not scanned. Zeroes: it has no superblock.
    std::optional<sys::RaidHistory> history;
};

struct Verdict {
    std::vector<std::string> notes;      ///< the members that are now recorded as stale
    std::vector<std::string> undecided;  ///< why the remaining members may be stale as well
};

/// Marks each in-sync member of @p leg stale that may have missed writes. If the leg cannot do
/// without such members, those with the most events stay in sync, and the verdict is undecided. @p
/// evidence has one entry for each member.
Verdict settle_members(v1::Leg& leg, v1::Redundancy redundancy,
                       const std::vector<Evidence>& evidence);

}  // namespace dnvme::recovery
