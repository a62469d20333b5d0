// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "plan/layers/device.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/layer.h"
#include "plan/layers/raid/raid.h"

/// The stack of block layers of a volume (layer.h), as a whole. Pure.
namespace dnvme::plan {

// The dm uuids of all devices that a volume can have on any node, bottom-up. This includes devices
// of layers that the volume does not use.

/// The devices of one member on the node of its disk.
std::vector<std::string> member_parts(const v1::LogicalDisk& member);
/// The devices of one leg of a base volume on the owner's node, from the member gates up.
std::vector<std::string> leg_parts(const v1::Leg& leg);
/// For a volume that is not the base of its leg set, only the devices that it does not share.
std::vector<std::string> all_parts(const v1::Volume& volume);
/// Whether the device belongs to dnvme and its kind has @p capability.
bool is_capable(std::string_view dm_uuid, bool DeviceKind::*capability);

/// All devices of a member on the owner's node, bottom-up.
std::vector<DmDevice> member_devices(const LegSpec& spec, const v1::LogicalDisk& member);
/// All devices of a leg on the owner's node, bottom-up. Not for a multi-active volume. Other
/// volumes than the base get only the devices that they do not share.
std::vector<DmDevice> leg_devices(const LegSpec& spec);
/// The frontend of one controller, with the volume's epoch. The owner's frontend is a live stripe
/// over the legs. Every other frontend has no legs and holds I/O.
DmDevice frontend_device(const v1::Volume& volume, std::uint32_t controller,
                         std::uint32_t drain_ms);
/// The kernel modules that the owner of @p volume needs.
std::vector<const char*> modules_of(const v1::Volume& volume);

/// Adds the steps by which the legs of one volume stop using stale and removed members.
void drop_members(DevicePlan& plan, const std::vector<LegSpec>& legs);
/// Adds the steps that create or reload the devices of a leg. An unformatted leg is wiped first.
void build_leg(DevicePlan& plan, const LegSpec& spec);

/// The form of @p params in which tables are compared, since the kernel does not print a table
/// exactly as it was loaded. Words are separated by single spaces. Devices may be numbers or
/// references. Malformed text is only trimmed, so it compares as different and is replaced.
std::string normalise_params(std::string_view type, std::string_view params);
/// The sizes that the kernel requires of the devices below @p target.
std::vector<SizeRequirement> size_requirements(const DmTarget& target);

}  // namespace dnvme::plan
