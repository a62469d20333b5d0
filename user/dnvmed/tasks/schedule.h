// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "operations/runner.h"

namespace dnvme::daemon {

/// The requests that a node issues by itself.
struct Schedule {
    /// By a key that identifies the request while it is due.
    std::map<std::string, Planner> due;
    /// When to ask again, unless the records change. It is at most a minute, because the clock may
    /// be set. nullopt: no request is planned.
    std::optional<std::chrono::seconds> next;
};

/// Finds the scheduled scrubs and the next attempts of flattens for the volumes that @p node owns,
/// and the cleanup of the transfers that it no longer serves. @p records are those of that node,
/// and @p transfers the names of those that it serves. Pure.
Schedule schedule_of(const store::Loaded& records, const std::string& node,
                     const std::set<std::string>& transfers, std::int64_t now_unix_ms);

}  // namespace dnvme::daemon
