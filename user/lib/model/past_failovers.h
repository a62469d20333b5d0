// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/records.pb.h"

/// The history of owner changes (Volume.past_failovers), which explains a failover even after the
/// failback. It is kept short because every node reads every record. Pure.
namespace dnvme::model {

inline constexpr int kPastFailovers = 4;
/// Limit on the total number of receipts in the history. The newest entry is always kept.
inline constexpr int kPastReceipts = 64;

/// Appends the current owner change, if any, to the history and drops the oldest entries beyond the
/// limits. Call this before the owner or epoch changes. @p node is the name of the owner's node.
void remember_owner_change(v1::Volume& volume, const std::string& node);

}  // namespace dnvme::model
