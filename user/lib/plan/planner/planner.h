// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "plan/desired/desired.h"

namespace dnvme::plan {

/// Computes the diff and orders it into a plan. Pure. Exports are cut before removals, holders are
/// removed before the devices that they hold, wipes precede assembly, and exports are created last.
/// @p decisions holds the member changes that @p cluster already includes but the store does not.
/// The plan records these first.
std::vector<Action> make_plan(const model::Cluster& cluster, Desired desired,
                              const KernelState& actual, const MemberDecisions& decisions = {});

/// Returns the dm uuids of the devices that no outside user may have open when the plan is checked.
std::set<std::string> must_be_free(const std::vector<Action>& plan);
/// Rejects an unsafe plan, such as one that removes a device that an outside user has open, or
/// touches a device that does not belong to dnvme. Pure.
Status check_plan(const std::vector<Action>& plan, const KernelState& actual);

/// The result of checking one part of a plan.
struct Checked {
    Status verdict;
    /// Number of leading steps to run even if the part is rejected. They extend to the last member
    /// decision or FailAll before the offending step, and include the table loads that directly
    /// follow it. Held I/O waits for these steps, and the user of an open device may be waiting for
    /// that I/O.
    std::size_t urgent = 0;
};

/// Runs check_plan() separately on independent parts. Returns one result per part, in order.
std::vector<Checked> check_parts(const std::vector<std::vector<Action>>& parts,
                                 const KernelState& actual);

}  // namespace dnvme::plan
