// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "store/store.h"

/// Argument checks and error messages that all Store implementations share. Pure.
namespace dnvme::store {

/// Rejects a transaction that writes a key twice, because the result would depend on the order of
/// the writes. Errors: invalid.
Status check_distinct(const std::vector<Write>& writes);

/// Errors: invalid (less than one second).
Status check_ttl(std::chrono::seconds ttl);

/// Returns the error for a failed comparison.
tl::unexpected<Error> changed_meanwhile(const std::string& key);

/// Returns the error for a watch that starts before @p first, the oldest known revision.
tl::unexpected<Error> history_gone(std::int64_t first, std::int64_t asked_for);

/// Returns the error for an expired lease.
tl::unexpected<Error> no_lease(LeaseId lease);

}  // namespace dnvme::store
