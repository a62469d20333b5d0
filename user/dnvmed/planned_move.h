// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "model/places.h"
#include "store/statuses.h"

/// Changes of owner that the leader begins by itself while the nodes are well. They are planned:
/// the owner before lets go first, and hosts see a short wait. Pure.
namespace dnvme::daemon {

/// The owner before stops the legs, and the next one has to be able to start them: with a receipt
/// of each member that is in-sync, and with parity none may be missing.
bool are_whole(const model::Places& places, const store::Statuses& statuses,
               const v1::Volume& volume);

/// Whether all that stand on @p volume, if it is a leg, can follow it: that takes their daemons.
bool can_be_followed(const model::Places& places, const store::Statuses& statuses,
                     const v1::Volume& volume);

/// The volume as it is to be recorded, by compare-and-swap, for controller @p owner to get it.
/// @p reason: as v1::Handover.reason. Nothing: it cannot be done now, since the volume is being
/// deleted, the change before is not done, the next owner could not start its legs,
/// or its node takes its leave. Precondition: its controllers are on several
/// nodes, and @p owner is another one than now.
std::optional<v1::Volume> move_planned(const model::Places& places, const store::Statuses& statuses,
                                       const v1::Volume& volume, std::uint32_t owner,
                                       const std::string& reason);

}  // namespace dnvme::daemon
