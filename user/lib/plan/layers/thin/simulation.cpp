// SPDX-License-Identifier: Apache-2.0
// The rules of dm-thin for the simulator.
#include <algorithm>
#include <cerrno>

#include <fmt/format.h>

#include "base/number.h"
#include "base/words.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

bool has_thin(const SimulatedNode& node, const std::string& pool_uuid, std::uint32_t id) {
    const auto ids = node.stored_ids.find(pool_metadata(node.kernel, pool_uuid));
    return ids != node.stored_ids.end() && ids->second.contains(id);
}

/// The dm device of a thin volume, or null.
const DmDevice* device_of_thin(const KernelState& kernel, const std::string& pool_uuid,
                               std::uint32_t id) {
    const std::string params = fmt::format("{} {}", dm_reference(pool_uuid), id);
    for (const DmDevice* thin : devices_above(kernel, kThinKind, pool_uuid)) {
        if (thin->table[0].params == params)
            return thin;
    }
    return nullptr;
}

/// Whether a frontend that is not paused can write to the device.
bool takes_writes(const KernelState& kernel, const std::string& uuid) {
    return std::ranges::any_of(devices_above(kernel, kFrontendKind, uuid),
                               [](const auto* frontend) { return !frontend->is_paused; }) ||
           std::ranges::any_of(devices_above(kernel, kLegKind, uuid),
                               [&](const auto* gate) { return takes_writes(kernel, gate->uuid); });
}

Status simulate_open(const SimulatedNode& node, const DmTarget& target) {
    const auto words = split_words(target.params);
    const auto id = words.size() >= 2 ? to_number<std::uint32_t>(words[1]) : std::nullopt;
    if (!id)
        return fail_errno(EINVAL, "thin: Invalid argument count");
    if (node.shares_disks || has_thin(node, dm_uuid_in(words[0]), *id))
        return {};
    return fail_errno(ENODATA, fmt::format("thin: Couldn't open thin internal device {}", *id));
}

/// The kernel does not refuse the snapshot of a device in use, but would corrupt that device.
Status simulate_create(const SimulatedNode& node, const CreateThin& a) {
    if (pool_metadata(node.kernel, a.pool_uuid).empty())
        return fail_errno(ENXIO, "thin pool " + a.pool_uuid);
    if (has_thin(node, a.pool_uuid, a.thin_id))
        return a.is_live() ? fail_errno(EEXIST, "thin volume") : Status();
    if (!a.origin_id)
        return {};
    if (!has_thin(node, a.pool_uuid, *a.origin_id))
        return fail_errno(ENODATA, "origin of the thin volume");
    const DmDevice* origin = device_of_thin(node.kernel, a.pool_uuid, *a.origin_id);
    return origin != nullptr && takes_writes(node.kernel, origin->uuid)
               ? fail_errno(EBUSY, "the origin is in use")
               : Status();
}

Status simulate_delete(const KernelState& kernel, const DeleteThin& a) {
    if (pool_metadata(kernel, a.pool_uuid).empty())
        return fail_errno(ENXIO, "thin pool " + a.pool_uuid);
    return device_of_thin(kernel, a.pool_uuid, a.thin_id) != nullptr
               ? fail_errno(EBUSY, "thin volume")
               : Status();
}

}  // namespace

std::string pool_metadata(const KernelState& kernel, const std::string& pool_uuid) {
    const auto pool = kernel.dm.find(pool_uuid);
    if (pool == kernel.dm.end() || pool->second.table.size() != 1 ||
        pool->second.table[0].type != "thin-pool")
        return "";
    const std::string& params = pool->second.table[0].params;
    return params.substr(0, params.find(' '));
}

Status simulate_thin(const SimulatedNode& node, const Action& action) {
    if (const auto* creation = std::get_if<CreateThin>(&action))
        return simulate_create(node, *creation);
    if (const auto* deletion = std::get_if<DeleteThin>(&action))
        return simulate_delete(node.kernel, *deletion);
    const DmDevice* device = device_of(action);
    const bool is_thin =
        device != nullptr && !device->table.empty() && device->table[0].type == "thin";
    return is_thin ? simulate_open(node, device->table[0]) : Status();
}

}  // namespace dnvme::plan
