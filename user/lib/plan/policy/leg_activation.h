// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "plan/policy/activation.h"

namespace dnvme::plan {

/// Handles Set Namespace Active from another node's head on a path to a leg
/// (plan/policy/leg_paths.h). Returns nullopt if the command did not arrive on such a path. If the
/// verdict has changes, its answer applies until they are carried out. Pure. Precondition: the
/// command's fields are valid.
///
/// Only a serving owner reports the leg's epoch, and a standby takes the leg only for a head that
/// knows this epoch. A head that has not found the owner yet therefore moves nothing, and two heads
/// that reach different nodes do not move the leg back and forth.
std::optional<Verdict> decide_for_leg(const ActivationCommand& command,
                                      const model::Cluster& cluster, const Readiness& readiness);

}  // namespace dnvme::plan
