// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/result.h"
#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"
#include "sim/sim_disks.h"
#include "sim/sim_heads.h"
#include "sim/sim_remotes.h"

namespace dnvme::sys {

/// A non-owning view of the simulator state, against which actions are checked.
struct SimView {
    const plan::KernelState& kernel;
    /// opens by other programs, by dm uuid
    const std::map<std::string, std::int32_t>& foreign_opens;
    const SimDisks& disks;
    const std::map<std::string, std::set<std::uint32_t>>& thins;  ///< by pool metadata device
    const SimHeads& heads;
    const SimRemotes& remotes;
};

/// Rejects the tables and messages that the real kernel would reject. Pure.
Status check_action(const SimView& view, const plan::Action& action);

}  // namespace dnvme::sys
