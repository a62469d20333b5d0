// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "plan/layers/layer.h"

/// The devices that copy data while it is in use. Pure. A volume that gets new legs has these:
///
///     frontend -> copy -> stripe                       -> legs of the volume
///                      -> frontend of the destination  -> new legs
///
/// A volume that this cluster serves during a migration has these:
///
///     frontend -> copy -> stripe -> legs of the volume
///                      -> link   -> connection to the other cluster
///
/// A member that moves has these:
///
///     member gates -> copy -> the member
///                          -> its successor
namespace dnvme::plan {

/// These devices have the uuid of the volume or the logical disk that receives the copy. During a
/// migration, they have v1::Migration.mirror.
inline constexpr DeviceKind kStripeKind{.name = "stripe"};
inline constexpr DeviceKind kLinkKind{.name = "link"};
inline constexpr DeviceKind kCopyKind{.name = "copy", .has_status = true};

std::unique_ptr<Layer> make_copy_layer(const Layer* lower);

/// The uuid that names the devices below the frontend of @p volume. Empty if it needs none.
const std::string& copy_uuid(const v1::Volume& volume);

/// The dm uuids of these devices, bottom-up.
std::vector<std::string> copy_parts(const v1::Volume& volume);

/// The stripe and the copy device. @p frontend is the usual frontend of @p volume, whose table the
/// stripe gets.
std::vector<DmDevice> copy_devices(const v1::Volume& volume, const DmDevice& frontend);

/// The device through which a migration writes to the other cluster. It can change its table while
/// the copy device keeps its state. Unless @p is_connected, it fails all I/O.
DmDevice link_device(const v1::Volume& volume, bool is_connected);

/// The owner's frontend while it is stacked on the copy device. It holds failed I/O, because only
/// the store can decide which side remains.
DmDevice mirroring_frontend(const v1::Volume& volume, std::uint32_t drain_ms);

/// The copy device of the current attempt or of the migration of @p volume, or null.
const DmDevice* find_copy(const KernelState& state, const v1::Volume& volume);

/// How much of @p volume has been copied. nullopt: it has no copy device in @p state.
std::optional<std::uint64_t> flattened_bytes(const KernelState& state, const v1::Volume& volume);

/// The device that copies @p member to its successor. @p from and @p to are their references.
DmDevice member_copy_device(const LegSpec& spec, const v1::LogicalDisk& member,
                            const std::string& from, const std::string& to);

/// The device that copies to the logical disk @p successor, or null.
const DmDevice* find_copy_to(const KernelState& state, const v1::LogicalDisk& successor);

/// Whether @p device is a copy device that records the writes which its destination misses.
bool is_tracked_copy(const DmDevice& device);

/// Whether @p device is stacked directly on a copy device.
bool stands_on_copy(const DmDevice& device);

/// Whether a reload takes a frontend off its copy device, while it continues to serve under the
/// same epoch.
bool leaves_copy(const DmDevice& actual, const DmDevice& wanted);

}  // namespace dnvme::plan
