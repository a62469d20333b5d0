// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::daemon {

/// The start of the problem text of a volume that is being deleted.
inline constexpr const char* kBeingDeleted = "is being deleted";

struct VolumeHealth {
    v1::Health health = v1::HEALTH_OK;
    std::string problem;  ///< empty if the health is OK
};

/// The progress of each member that dm-raid is rebuilding, and of each leg that is resynchronizing.
/// Pure.
std::vector<v1::MemberProgress> rebuilds_of(const Observation& seen, const v1::Volume& volume);

/// The health of a volume on the observed node. DOWN takes precedence over DEGRADED. The first
/// affected leg and member provide the problem text. Pure.
VolumeHealth volume_health(const Observation& seen, const v1::Volume& volume);

/// The size in bytes that the observed node exports to hosts. 0 if it does not export the volume.
/// Pure.
std::uint64_t served_bytes(const Observation& seen, const v1::Volume& volume);

/// The value of v1::VolumeStatus::unreached for @p volume.
std::vector<std::string> unreached_of(const Observation& seen, const v1::Volume& volume);

}  // namespace dnvme::daemon
