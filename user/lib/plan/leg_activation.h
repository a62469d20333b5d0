// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "plan/activation.h"

namespace dnvme::plan {

/// Set Namespace Active from the head of another node, through a path to a leg (plan/leg_paths.h).
/// Pure. Nothing if the command came through none. With changes, the answer is the one to give
/// until they are carried out. Precondition: its fields are valid.
///
/// Only an owner that serves tells the epoch of its leg, and a standby takes the leg only for a
/// head that knows it. So one that has yet to find the owner moves nothing, and two that do not
/// reach the same nodes do not move it back and forth.
std::optional<Verdict> decide_for_leg(const ActivationCommand& command,
                                      const model::Cluster& cluster, const Readiness& readiness);

}  // namespace dnvme::plan
