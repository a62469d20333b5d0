// SPDX-License-Identifier: Apache-2.0
#include "plan/actions/slices.h"

#include <algorithm>
#include <vector>

#include "plan/layers/device.h"
#include "plan/layers/gate_table.h"

namespace dnvme::plan {
namespace {

bool overlap(const std::vector<Extent>& some, const std::vector<Extent>& others) {
    return std::ranges::any_of(some, [&](const Extent& one) {
        return std::ranges::any_of(others, [&](const Extent& other) {
            return one.disk == other.disk && one.offset < other.end() && other.offset < one.end();
        });
    });
}

}  // namespace

const DmDevice* slice_in_the_way(const Action& action, const KernelState& actual) {
    const DmDevice* device = device_of(action);
    const std::vector<Extent> extents =
        device == nullptr ? std::vector<Extent>() : disk_extents(*device);
    const auto self = extents.empty() ? std::nullopt : parse_dm_uuid(device->uuid);
    if (!self)
        return nullptr;
    // A failover recreates gates over the same sectors, and need not wait for the scan below.
    if (const auto old = actual.dm.find(device->uuid);
        old != actual.dm.end() && disk_extents(old->second) == extents)
        return nullptr;
    for (const DeviceKind& kind : all_kinds()) {
        if (!kind.maps_disks)
            continue;
        for (const DmDevice* other : kind.all_in(actual)) {
            if (!other->uuid.ends_with(self->uuid) && overlap(extents, disk_extents(*other)))
                return other;
        }
    }
    return nullptr;
}

}  // namespace dnvme::plan
