// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/growth.h"
#include "model/names.h"
#include "plan/state/kernel_state.h"

/// The kinds of dm device, and helpers for building their tables. Pure.
namespace dnvme::plan {

/// A role of a dm device. Each layer declares its kinds in its own header. Code that handles
/// devices in general tests the properties, and lists no kinds.
struct DeviceKind {
    /// Part of the name and the uuid of each device, so it must never change.
    std::string_view name;
    bool can_fence = false;    ///< accepts Fence and FailAll, and may be exported
    bool can_wipe = false;     ///< accepts WipeDm
    bool can_fail = false;     ///< accepts FailMember
    bool can_release = false;  ///< accepts ReleaseMember
    bool holds_io = false;     ///< may hold I/O until the daemon decides about a member
    bool maps_disks = false;   ///< its table may refer to disks
    bool has_status = false;   ///< every probe reads its status; see also Layer::needs_status()
    bool is_slow = false;      ///< its creation and its status wait for I/O to the devices below
    /// It is reloaded, not removed, when its wanted table omits a device that is removed.
    bool can_drop_base = false;
    /// It is reloaded, not removed, when its wanted table leads past such a device to the same
    /// blocks.
    bool can_bypass_base = false;
    /// Set if the target formats itself when the first 4 KiB of the device with this kind and the
    /// same uuid are zero. That is allowed only with CreateDm::may_format.
    const DeviceKind* metadata = nullptr;

    /// Returns "DNVME-<name>-<uuid>". Scope says whose uuid a device has.
    [[nodiscard]] std::string dm_uuid(std::string_view uuid) const;
    /// Returns "dnvme-<name>-<uuid>", the name under /dev/mapper.
    [[nodiscard]] std::string dm_name(std::string_view uuid) const;
    /// The word by which a table refers to the device.
    [[nodiscard]] std::string reference(std::string_view uuid) const;
    /// The device in @p state, or null.
    [[nodiscard]] const DmDevice* find(const KernelState& state, std::string_view uuid) const;
    /// All devices of this kind in @p state. Other devices are not scanned.
    [[nodiscard]] std::vector<const DmDevice*> all_in(const KernelState& state) const;

    bool operator==(const DeviceKind& other) const { return name == other.name; }
};

/// Whether the device belongs to dnvme and has this kind, or one of these kinds.
bool is_kind(std::string_view dm_uuid, const DeviceKind& kind);
bool is_kind(std::string_view dm_uuid, const DeviceKind& kind, const auto&... others) {
    return is_kind(dm_uuid, kind) || is_kind(dm_uuid, others...);
}

/// The kinds of all layers of the stack, bottom-up.
const std::vector<DeviceKind>& all_kinds();
/// Whether the device belongs to dnvme and its kind has @p property.
bool has_property(std::string_view dm_uuid, bool DeviceKind::*property);

struct DmIdentity {
    DeviceKind kind;
    std::string uuid;
};
/// Inverse of DeviceKind::dm_uuid(). Returns nullopt if the device does not belong to dnvme.
std::optional<DmIdentity> parse_dm_uuid(std::string_view dm_uuid);

/// Returns the devices of @p kind that hold the device @p dm_uuid open.
std::vector<const DmDevice*> devices_above(const KernelState& state, const DeviceKind& kind,
                                           std::string_view dm_uuid);

/// A device with one target of @p bytes. @p uuid is that of the member, leg or controller.
DmDevice make_device(const DeviceKind& kind, const std::string& uuid, std::uint64_t bytes,
                     std::string type, std::string params);
/// A device that concatenates @p pieces of the device with the reference @p below.
DmDevice linear_device(const DeviceKind& kind, const std::string& uuid, const std::string& below,
                       const std::vector<model::Piece>& pieces);
/// Extends @p device by @p piece of the device with the reference @p below.
void append_linear(DmDevice& device, const std::string& below, const model::Piece& piece);
/// Returns @p device truncated to at most @p sectors.
DmDevice cut_to(DmDevice device, std::uint64_t sectors);

}  // namespace dnvme::plan
