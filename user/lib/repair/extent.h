// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/redundancy.h"
#include "repair/marker.h"
#include "repair/member.h"

/// The repair of one extent of a leg that is in use. Documentation/internals/checksums.md has the
/// rules. It does I/O only through its arguments.
namespace dnvme::repair {

/// One member of the leg.
struct Source {
    MemberIo* io = nullptr;  ///< null if it is not in the array
    /// md relies on the data of the member before this offset. 0 for a stale member.
    std::uint64_t valid_bytes = 0;
};

struct LegAccess {
    const v1::Leg& leg;
    model::Shape shape;
    const Marker& marker;
    std::vector<Source> members;
    /// md has yet to resynchronize the members from this offset on, so parity may not match the
    /// data.
    std::uint64_t resync_offset = UINT64_MAX;
    /// Whether all members get their writes. Otherwise a stripe can be half written for a long
    /// time.
    std::function<bool()> is_quiet;
    std::function<void(std::chrono::milliseconds)> wait;
};

struct Request {
    std::uint64_t extent = 0;
    /// If this is not empty, the other members are examined only if one of these is damaged.
    std::set<std::size_t> members{};
    /// The blocks of the extent for which parked I/O waits. If they are lost, it gets markers.
    std::set<std::size_t> awaited{};
    /// Offsets on the array that count as lost if they hold a marker.
    std::set<std::uint64_t> watched{};
};

/// Amounts are numbers of blocks.
struct Outcome {
    /// The blocks that were restored, by the uuid of their disk. Suspect blocks do not count.
    std::map<std::string, std::uint64_t> repaired{};
    /// The suspect blocks of data that were accepted without a copy that agrees.
    std::uint64_t recomputed = 0;
    /// The blocks without a good copy by their offset on the array, with the uuids of the disks
    /// on which they are damaged.
    std::map<std::uint64_t, std::set<std::string>> lost{};
    /// The members that have failed, or have a damaged block that cannot be rewritten.
    std::set<std::size_t> failed{};
    bool has_written = false;  ///< to any window
    /// A block is undecided, for example because a member that md relies on does not respond.
    bool is_undecided = false;
    /// Markers cannot be written to a parity leg while a member has LogicalDisk.bitmap_covers.
    bool needs_full_rebuild = false;
    /// Markers were written to a row whose parity is intact, and now does not match them.
    bool needs_new_parity = false;

    void add(const Outcome& other);
};

struct ExtentResult {
    Outcome outcome;
    /// The last report of each member, if it was examined and has responded.
    std::vector<std::optional<Report>> reports;
};

/// Takes a few seconds at most, unless a member hangs.
ExtentResult repair_extent(const LegAccess& access, const Request& request);

}  // namespace dnvme::repair
