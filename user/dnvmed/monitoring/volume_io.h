// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "agent/agent.h"
#include "dnvme/v1/monitoring.pb.h"

/// Reads the I/O counters that the block layer and dm-dnvme keep in any case. Any thread.
namespace dnvme::daemon {

struct GateReading {
    std::uint64_t held = 0;
    std::string block_stat{};  ///< contents of the device's `stat` in sysfs; frontends only
};

/// Reads the dnvme target with this dm uuid. Returns nullopt if it no longer exists.
using GateReader = std::function<std::optional<GateReading>(const std::string& dm_uuid)>;

/// Neither opens the device nor waits for I/O.
std::optional<GateReading> read_kernel_gate(const std::string& dm_uuid);
/// A simulated machine has no I/O.
std::optional<GateReading> read_simulated_gate(const std::string& dm_uuid);

/// Reads the present counters of the devices in @p seen.
v1::NodeIo read_volume_io(const Observation& seen, const GateReader& read);

}  // namespace dnvme::daemon
