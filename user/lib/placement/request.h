// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "placement/selector.h"

namespace dnvme::plan::placement {

inline constexpr std::uint32_t kMaxLegs = 64;
inline constexpr std::uint32_t kMaxMembers = 32;

enum class Redundancy { none, raid1, raid5, raid6, raid10 };

/// The placement request for one volume.
struct Request {
    std::uint32_t legs = 1;  ///< 1 to 64
    Redundancy redundancy = Redundancy::none;
    /// Members per leg: none 1, raid1 at least 2, raid5 at least 3, raid6 at least 4, raid10 at
    /// least 4 and even. At most 32.
    std::uint32_t members = 1;
    std::uint64_t member_bytes = 0;  ///< contiguous size of each member; at least 1

    Selector members_on;
    /// Volumes with the same key are placed on different nodes where possible. Empty: no
    /// anti-affinity.
    std::string anti_affinity;
    /// Lets members of a leg share a node if that is unavoidable. They never share a disk.
    bool share_nodes = false;

    /// Manually chosen disks by leg and member. Either complete or empty.
    std::vector<std::vector<std::string>> pinned_disks;
};

/// Returns the name of the level, such as "raid10".
const char* to_string(Redundancy redundancy);

/// Errors: invalid (a number is out of range, or the pins do not match the leg and member counts).
Status check(const Request& request);

}  // namespace dnvme::plan::placement
