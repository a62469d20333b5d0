// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

/// Finds the current members of an md RAID1 array from their superblocks, which have the format 1.2
/// of <linux/raid/md_p.h>. Pure.
namespace dnvme::model {

/// The superblock is in the block of this size that has this offset.
inline constexpr std::size_t kMdSuperblockBytes = 4096;

struct MdSuperblock {
    std::uint64_t events = 0;          ///< md increases it when the state of the array changes
    std::uint32_t device = 0;          ///< number of this member
    std::set<std::uint32_t> active{};  ///< the members that have a slot, including rebuilding ones
    bool is_partial = false;           ///< the rebuild of this member is not complete
};

/// Returns nullopt if @p block has no superblock. Errors: internal (it is damaged).
Result<std::optional<MdSuperblock>> parse_md_superblock(std::string_view block);

/// A replica, and the result of reading its superblock.
struct ExaminedReplica {
    std::string uuid;
    bool is_rebuilding = false;  ///< according to the store
    Result<std::optional<MdSuperblock>> superblock;
};

struct Freshness {
    /// Uuids of the readable replicas that have all writes which any readable replica has.
    std::set<std::string> current{};
    /// Whether an unreadable replica could have further writes.
    bool is_uncertain = false;
    /// False if no superblock was found. All readable replicas are then current.
    bool has_array = false;
};

Freshness compare_superblocks(const std::vector<ExaminedReplica>& replicas);

}  // namespace dnvme::model
