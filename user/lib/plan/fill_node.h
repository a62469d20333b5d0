// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "plan/new_member.h"

namespace dnvme::plan {

/// A member that goes to another disk.
struct MemberMove {
    std::string volume;  ///< its name
    MemberNumber number;
    std::string from;  ///< names of the disks
    std::string to;
    std::uint64_t offset_bytes = 0;  ///< on @c to
};

/// What moves to a node until it has its share of what is stored, as placement::rebalance() has it:
/// of each leg one member at most, and only while all of them are in sync; nothing that was placed
/// by hand, that grows or has grown into several pieces, or whose volume changes its owner. Pure.
/// @p absent: names of disks that get nothing, and whose legs give nothing. Errors: not_found (the
/// node), those of take_stock().
Result<std::vector<MemberMove>> fill_node(const model::Cluster& cluster, const std::string& node,
                                          const std::set<std::string>& absent,
                                          std::uint32_t max_moves);

}  // namespace dnvme::plan
