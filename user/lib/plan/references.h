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
#include "plan/kernel_state.h"

/// How tables name devices, see DmTarget. Pure.
namespace dnvme::plan {

/// "{dm:<dm uuid>}"
std::string dm_reference(std::string_view dm_uuid);
/// "{disk:<disk uuid>}"
std::string disk_reference(std::string_view disk_uuid);
/// "{nvme:<logical disk uuid>}"
std::string nvme_reference(std::string_view logical_disk_uuid);
/// "{head:<member uuid>}"
std::string head_reference(std::string_view member_uuid);

/// Uuids of the dm devices that @p device holds open.
std::set<std::string> dm_devices_below(const DmDevice& device);
/// The same for logical disks of other nodes.
std::set<std::string> logical_disks_below(const DmDevice& device);
/// The same for the members whose heads it stands on.
std::set<std::string> heads_below(const DmDevice& device);
/// Those of @p kind that hold the device with this dm uuid open. Looks at no others: a plan may ask
/// for each of its volumes.
std::vector<const DmDevice*> devices_above(const KernelState& state, model::DmKind kind,
                                           std::string_view dm_uuid);

/// Whether its table is one of dm-raid.
bool is_array(const DmDevice& device);
/// Dm uuids of the metadata devices of an array's members, by position; "" for one that it does
/// without. Precondition: a table of ours.
std::vector<std::string> raid_metadata(const DmTarget& raid);

/// Whether some dm device stands on the device of this logical disk of another node.
bool is_held(const KernelState& state, std::string_view logical_disk_uuid);
/// Whether one does that would pass on an error. A gate that holds it would not.
bool is_exposed(const KernelState& state, std::string_view logical_disk_uuid);

/// How many dm devices and enabled namespaces hold each dm device open, by its uuid; those that
/// nobody holds are left out.
std::map<std::string, std::size_t, std::less<>> count_holders(const KernelState& state);
/// The same for one.
std::size_t count_holders(const KernelState& state, std::string_view dm_uuid);

}  // namespace dnvme::plan
