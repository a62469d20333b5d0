// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "agent/agent.h"

/// The space that the volumes of this node use, from the readings of its SpaceMeter. Both functions
/// return nullopt unless all legs have been read. Pure.
namespace dnvme::daemon {

/// See v1::VolumeStatus.used_bytes.
std::optional<std::uint64_t> mapped_bytes(const Observation& seen, const v1::Volume& volume);

/// See v1::VolumeStatus.pools.
std::optional<v1::PoolUsage> pool_usage(const Observation& seen, const v1::Volume& volume);

}  // namespace dnvme::daemon
