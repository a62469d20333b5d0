// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "plan/layers/checksums/checksums.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/crypt/crypt.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/raid/raid.h"
#include "plan/layers/thin/balloon.h"
#include "plan/layers/thin/thin.h"

/// The stack of block layers of a volume (layer.h), as a whole. Pure.
namespace dnvme::plan {

using LayerFactory = std::unique_ptr<Layer> (*)(const Layer* lower);
/// The layers, bottom-up.
std::vector<LayerFactory> standard_stack();
/// For tests of further layers. No other thread may use the stack during the call.
void replace_stack(const std::vector<LayerFactory>& factories);

/// The model::data_bytes() of a member with which the layers up to the scope @p top offer @p bytes.
std::uint64_t member_bytes_for(const model::Shape& shape, Scope top, std::uint64_t bytes);
/// Inverse of member_bytes_for().
std::uint64_t capacity_of(const model::Shape& shape, Scope top, std::uint64_t member_bytes);
/// The part of the disk gate of @p member that the owner's layers can use.
std::uint64_t gate_bytes(const v1::Volume& volume, const v1::LogicalDisk& member);

// The dm uuids of all devices that a volume can have on any node, bottom-up. This includes devices
// of layers that the volume does not use.

/// The devices of one member on the node of its disk.
std::vector<std::string> member_parts(const v1::LogicalDisk& member);
/// The devices of one leg of a base volume on the owner's node, from the member gates up.
std::vector<std::string> leg_parts(const v1::Leg& leg);
/// For a volume that is not the base of its leg set, only the devices that it does not share.
std::vector<std::string> all_parts(const v1::Volume& volume);

/// The devices of a member on the node of its disk, bottom-up. The first maps the disks, and the
/// last is the gate.
std::vector<DmDevice> disk_devices(const LegSpec& spec, const v1::LogicalDisk& member);
/// All devices of a member on the owner's node, bottom-up.
std::vector<DmDevice> member_devices(const LegSpec& spec, const v1::LogicalDisk& member);
/// All devices of a leg on the owner's node, bottom-up. Not for a multi-active volume. Other
/// volumes than the base get only the devices that they do not share.
std::vector<DmDevice> leg_devices(const LegSpec& spec);
/// The frontend of one controller, with the volume's epoch. The owner's frontend is a live stripe
/// over the legs. Every other frontend has no legs and holds I/O.
DmDevice frontend_device(const v1::Volume& volume, std::uint32_t controller,
                         std::uint32_t drain_ms);
/// The kernel modules that the layers up to the scope @p top need for @p volume.
std::vector<const char*> modules_of(const v1::Volume& volume, Scope top = Scope::controller);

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

/// Whether a probe reads the status of @p device. A node has too many devices to read all.
bool needs_status(const DmDevice& device, bool has_had_event);
/// These functions call the function of Layer with the same name for each layer.
Status read_status(const DmTarget& status, DmDevice& device);
void reset_status(DmDevice& device);
Status simulate(const SimulatedNode& node, const Action& action);
/// The worst Layer::health(). Among equals, that of the lowest layer.
LayerHealth health_of_layers(const KernelState& actual, const v1::Volume& volume,
                             const std::string& node);

}  // namespace dnvme::plan
