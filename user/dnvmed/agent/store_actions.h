// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "agent/failover_clock.h"
#include "base/result.h"
#include "plan/actions/action.h"
#include "store/records.h"
#include "store/store.h"

namespace dnvme::daemon {

/// Whether @p action changes the store (plan::StoreStep) instead of the
/// kernel.
bool is_store_action(const plan::Action& action);

/// The result of run_store_actions().
struct Recorded {
    std::size_t count = 0;       ///< number of leading actions that completed
    std::int64_t revision = 0;   ///< store revision of the write; 0 if nothing was written
    std::optional<Error> error;  ///< error of the next action; later ones were not tried
};

/// Runs store actions in order, in one transaction. Stops at the first failure or when the
/// transaction is full. An action that has already taken effect counts as a success.
///
/// @p known is the records from which the actions were planned, or null if they are known to be
/// outdated. @p actions must not be empty.
Recorded run_store_actions(store::Store& store, const store::Scope& scope,
                           const store::Loaded* known, std::span<const plan::Action> actions,
                           const FailoverClock& clock = {});

}  // namespace dnvme::daemon
