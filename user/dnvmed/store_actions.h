// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/result.h"
#include "failover_clock.h"
#include "plan/action.h"
#include "store/records.h"
#include "store/store.h"

namespace dnvme::daemon {

/// Whether the action is for the store (MarkFormatted, Record*, Forget*) and not for the
/// kernel.
bool is_store_action(const plan::Action& action);

/// What came of some.
struct Recorded {
    std::size_t count = 0;       ///< how many were done, from the first on
    std::int64_t revision = 0;   ///< of the store, by which they were; 0: nothing had to be written
    std::optional<Error> error;  ///< of the one behind them; those behind that were not tried
};

/// Runs actions on the store, in their order and in one transaction: as many as it takes, up to the
/// first that fails. What was done already is success. @p known: the records that these actions
/// come of, if nothing is known to have changed since; else null. Precondition: there is one.
Recorded run_store_actions(store::Store& store, const store::Loaded* known,
                           std::span<const plan::Action> actions, const FailoverClock& clock = {});

}  // namespace dnvme::daemon
