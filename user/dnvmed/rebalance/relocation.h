// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "rebalance/drain.h"
#include "scheduler/new_member.h"

namespace dnvme::daemon {

/// The leader's decision to take a member off its disks.
struct Relocation {
    plan::MemberNumber number;
    bool is_lost = false;            ///< it cannot be copied, even if it is recorded as in sync
    std::string reason;              ///< follows the name of its disk in the log: "is lost"
    std::set<std::string> excluded;  ///< the names of disks that must not receive it
};

/// Moves an in-sync member, and replaces any other. No node or site gets more members of the leg
/// than any has now. Pure, except for generating uuids. Errors: those of plan::place_member().
Result<Step> relocate(const model::Cluster& cluster, v1::Volume volume, Relocation wanted);

/// Cancels the move of the member @p number. Pure.
Step without_successor(v1::Volume volume, plan::MemberNumber number);

}  // namespace dnvme::daemon
