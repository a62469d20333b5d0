// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "model/names.h"
#include "plan/state/kernel_state.h"

/// Device references in dm tables; see DmTarget. Pure.
namespace dnvme::plan {

/// Returns "{dm:<dm uuid>}".
std::string dm_reference(std::string_view dm_uuid);
/// Returns "{disk:<disk uuid>}".
std::string disk_reference(std::string_view disk_uuid);
/// Returns "{nvme:<logical disk uuid>}".
std::string nvme_reference(std::string_view logical_disk_uuid);
/// Returns "{head:<member uuid>}".
std::string head_reference(std::string_view member_uuid);
/// Returns "{dev:<canonical path>}".
std::string device_reference(std::string_view path);
/// Inverse of dm_reference(). Empty for any other word.
std::string dm_uuid_in(std::string_view word);
/// Whether @p word has the form that disk_reference() returns.
bool is_disk_reference(std::string_view word);

/// Returns the uuids of the dm devices that @p device holds open.
std::set<std::string> dm_devices_below(const DmDevice& device);
/// Returns the uuids of the remote logical disks that @p device holds open.
std::set<std::string> logical_disks_below(const DmDevice& device);
/// Returns the uuids of the members whose heads @p device holds open.
std::set<std::string> heads_below(const DmDevice& device);
/// Whether @p device holds the dm device @p dm_uuid open.
bool is_stacked_on(const DmDevice& device, std::string_view dm_uuid);

/// Whether any dm device holds this remote logical disk open.
bool is_held(const KernelState& state, std::string_view logical_disk_uuid);
/// Like is_held(), but only counts devices that pass errors up, and not gates that hold failed I/O.
bool is_exposed(const KernelState& state, std::string_view logical_disk_uuid);

/// Counts the dm devices and enabled namespaces that hold each dm device open, by dm uuid. Devices
/// without holders are omitted.
std::map<std::string, std::size_t, std::less<>> count_holders(const KernelState& state);
/// Counts the holders of one device.
std::size_t count_holders(const KernelState& state, std::string_view dm_uuid);

}  // namespace dnvme::plan
