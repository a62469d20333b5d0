// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "operations/intent.h"

namespace dnvme::daemon {

/// Records the repair of all pools of a volume, unless one is in progress. It does not wait.
Result<Intent> repair_pools(const Context& context, const v1::CheckPoolsRequest& request);

/// Checks that no pool of @p volume is being repaired. Errors: conflict.
Status check_not_in_repair(const model::Cluster& cluster, const v1::Volume& volume);

/// Checks that the pools of @p snapshot are not being repaired, and that their latest repair has
/// found it. Errors: conflict, precondition.
Status check_in_pools(const model::Cluster& cluster, const v1::Snapshot& snapshot);

}  // namespace dnvme::daemon
