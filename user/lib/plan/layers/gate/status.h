// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

/// Parsers for the table and status lines of the dnvme target. Pure. Words that a later target
/// version appends are ignored. Errors: internal (includes the text).
namespace dnvme::plan {

struct DnvmeLegTable {
    std::string device;  ///< major:minor or a reference
    std::uint64_t offset_sectors = 0;

    bool operator==(const DnvmeLegTable&) const = default;
};

/// "<epoch> <chunk_sectors> <#legs> [<dev> <offset>]{#legs} <#opts> [<opt> [<arg>...]]..."
struct DnvmeTable {
    std::uint64_t epoch = 0;
    std::uint64_t chunk_sectors = 0;
    std::vector<DnvmeLegTable> legs;
    std::vector<std::string> options;  ///< words, in order
};
Result<DnvmeTable> parse_dnvme_table(std::string_view params);

struct DnvmeLegStatus {
    char state = 0;  ///< L, H, F, E or D
    std::uint64_t in_flight = 0;
    std::uint64_t held = 0;
    std::uint64_t errors = 0;
};

/// "<epoch> <state> <receipt> <in-flight> <held> <#legs>
///  [<leg-state> <in-flight> <held> <errors>]{#legs} [fail_all] [paused]
///  [preallocation <letters>]"
struct DnvmeStatus {
    std::uint64_t epoch = 0;
    char state = 0;
    std::string receipt;  ///< "-", "drained" or "undrained"
    std::uint64_t in_flight = 0;
    std::uint64_t held = 0;
    std::vector<DnvmeLegStatus> legs;
    bool is_paused = false;
    std::string preallocation{};  ///< one letter for each leg; empty without that option
};
Result<DnvmeStatus> parse_dnvme_status(std::string_view params);

/// A gate's response to fence and drain:
/// "<epoch> drained|undrained <in-flight when it closed> <held> <microseconds> <idle ms>"
struct FenceReceipt {
    std::uint64_t epoch = 0;
    bool drained = false;
    std::uint64_t in_flight = 0;  ///< when the gate closed
    std::uint64_t held = 0;
    std::uint64_t microseconds = 0;
    std::uint64_t idle_ms = 0;  ///< time since the gate last admitted I/O; 0: unknown

    bool operator==(const FenceReceipt&) const = default;
};
Result<FenceReceipt> parse_fence_receipt(std::string_view answer);

}  // namespace dnvme::plan
