// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "plan/state/steps.h"

namespace dnvme::plan {

/// Formats an action as one imperative sentence for --dry-run, progress output and the log, such as
/// "create dm device dnvme-gate-...: 0 2097152 dnvme 1 8 1 {disk:...} 2048 2 drain_ms 3000".
std::string describe(const Action& action);

/// Applies the effect of a successful action to @p state. Pure. Applying a whole plan turns the
/// actual state into the desired state; a property test checks this.
void apply_to(KernelState& state, const Action& action);
/// Restores from @p before the parts of @p state that the action may have changed.
void undo(KernelState& state, const KernelState& before, const Action& action);

}  // namespace dnvme::plan
