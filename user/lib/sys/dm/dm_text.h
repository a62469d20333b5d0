// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "plan/state/kernel_state.h"

/// Parsers for the table and status lines of device-mapper targets. Pure. Words that a later target
/// version appends are ignored. Errors: internal (includes the text).
namespace dnvme::sys {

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
Result<plan::CopyStatus> parse_copy_status(std::string_view params);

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

/// "<raid type> <#devs> <health> <done>/<total> <sync action> <mismatches> ..."
struct RaidStatus {
    std::string level;
    std::string health;  ///< one letter per member: A, a, D or -
    std::uint64_t synced_sectors = 0;
    std::uint64_t total_sectors = 0;
    std::string sync_action;  ///< "idle", "resync", "recover", ...
    std::uint64_t mismatches = 0;
};
Result<RaidStatus> parse_raid_status(std::string_view params);

/// "<transaction> <used>/<total metadata> <used>/<total data> <root> rw|ro|out_of_data_space ..."
/// A failed pool reports only "Fail" or "Error".
struct PoolStatus {
    bool failed = false;
    std::uint64_t transaction = 0;
    std::uint64_t used_metadata_blocks = 0;
    std::uint64_t total_metadata_blocks = 0;
    std::uint64_t used_data_blocks = 0;
    std::uint64_t total_data_blocks = 0;
    std::string mode;  ///< "rw", "ro" or "out_of_data_space"
    bool needs_check = false;
};
Result<PoolStatus> parse_pool_status(std::string_view params);

/// "<mapped sectors> <highest mapped sector>|-". A volume in a failed pool reports "Fail".
struct ThinStatus {
    bool failed = false;
    std::uint64_t mapped_sectors = 0;
    std::optional<std::uint64_t> highest_sector;
};
Result<ThinStatus> parse_thin_status(std::string_view params);

}  // namespace dnvme::sys
