// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "ha/health_report.h"
#include "model/topology.h"

/// Switchovers that the leader starts while the nodes are healthy. The previous owner releases the
/// legs first, and hosts see a short pause. Pure.
namespace dnvme::daemon {

/// Whether a new owner could start the legs. It needs a receipt from each in-sync member, and with
/// parity it needs all members.
bool are_whole(const model::Topology& topology, HealthReport health, const v1::Volume& volume);

/// Whether the frontends above @p volume, if it is a leg, can follow it. That needs their daemons.
bool can_be_followed(const model::Topology& topology, HealthReport health,
                     const v1::Volume& volume);

/// The new record, for a compare-and-swap, that gives @p volume to controller @p owner. @p reason
/// becomes v1::OwnerChange.reason. Not set if the volume is being deleted, the last change is in
/// progress, the new owner could not start the legs, or its node is being evacuated. Precondition:
/// the volume is multi-node, and @p owner is not the current owner.
std::optional<v1::Volume> move_planned(const model::Topology& topology, HealthReport health,
                                       const v1::Volume& volume, std::uint32_t owner,
                                       const std::string& reason);

}  // namespace dnvme::daemon
