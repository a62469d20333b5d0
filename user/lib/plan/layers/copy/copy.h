// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "plan/state/kernel_state.h"

/// The devices that a volume has while it is flattened. Pure.
///
///     frontend -> copy -> stripe                       -> legs of the volume
///                      -> frontend of the destination  -> new legs
namespace dnvme::plan {

/// The dm uuids of the stripe and the copy device, in this order.
std::vector<std::string> copy_parts(const std::string& destination_uuid);

/// The stripe and the copy device, in this order. @p frontend is the usual frontend of @p volume,
/// whose table the stripe gets.
std::vector<DmDevice> copy_devices(const v1::Volume& volume, const DmDevice& frontend);

/// The owner's frontend while it is stacked on the copy device. It holds failed I/O, because only
/// the store can decide which side remains.
DmDevice mirroring_frontend(const v1::Volume& volume, std::uint32_t drain_ms);

/// The copy device of the current attempt of @p volume, or null.
const DmDevice* find_copy(const KernelState& state, const v1::Volume& volume);

/// How much of @p volume has been copied. nullopt: it has no copy device in @p state.
std::optional<std::uint64_t> flattened_bytes(const KernelState& state, const v1::Volume& volume);

/// Whether @p device is stacked directly on a copy device.
bool stands_on_copy(const DmDevice& device);

/// Whether a reload takes a frontend off its copy device, while it continues to serve under the
/// same epoch.
bool leaves_copy(const DmDevice& actual, const DmDevice& wanted);

}  // namespace dnvme::plan
