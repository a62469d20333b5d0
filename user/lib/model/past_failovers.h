// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/records.pb.h"

/// What a volume remembers of its earlier changes of owner, so that a failover can be explained
/// after the failback: Volume.past_failovers. Every node reads each record, so it is little. Pure.
namespace dnvme::model {

inline constexpr int kPastFailovers = 4;
/// Of these together. The newest one is kept however many it has.
inline constexpr int kPastReceipts = 64;

/// Copies the handover, if there is one, and forgets the oldest ones that are too many. Before the
/// owner or the epoch change. @p node: name of that of the owner.
void remember_handover(v1::Volume& volume, const std::string& node);

}  // namespace dnvme::model
