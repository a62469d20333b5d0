// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "scheduler/new_member.h"

namespace dnvme::plan {

/// The move of one member to another disk.
struct MemberMove {
    std::string volume;  ///< volume name
    MemberNumber number;
    std::string from;  ///< source and destination disk names
    std::string to;
    std::uint64_t offset_bytes = 0;  ///< on @c to
};

/// Returns the moves that give @p node its share of the data; see placement::rebalance(). At most
/// one member per leg moves, and only if all its members are in-sync. Pinned, growing and
/// multi-slice members do not move, nor do those of a volume that is changing its owner. The disks
/// named in @p absent receive nothing, and their legs do not move. Pure. Errors: not_found (the
/// node), those of build_inventory().
Result<std::vector<MemberMove>> rebalance_node(const model::Cluster& cluster,
                                               const std::string& node,
                                               std::set<std::string> absent,
                                               std::uint32_t max_moves);

}  // namespace dnvme::plan
