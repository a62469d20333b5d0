// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "dnvme/v1/api.pb.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Derives user-visible events from two snapshots of the store. Changes to records come first, then
/// nodes that went online or offline, then changes in the node statuses. All events have the time
/// @p now_unix_s. Pure.
std::vector<v1::ClusterEvent> cluster_events(const store::Loaded& before, const store::Loaded& now,
                                             std::int64_t now_unix_s);

}  // namespace dnvme::daemon
