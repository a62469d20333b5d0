// SPDX-License-Identifier: Apache-2.0
#include "plan/actions/slices.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "model/names.h"
#include "plan/layers/gate_table.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

/// The extents of @p gate if it is stacked on @p disk.
std::vector<Extent> extents_on(std::string_view disk, const DmDevice& gate) {
    return leg_device(gate) == disk ? extents_of(gate.table[0]) : std::vector<Extent>();
}

bool overlap(const std::vector<Extent>& some, const std::vector<Extent>& others) {
    return std::ranges::any_of(some, [&](const Extent& one) {
        return std::ranges::any_of(others, [&](const Extent& other) {
            return one.offset < other.end() && other.offset < one.end();
        });
    });
}

}  // namespace

const DmDevice* slice_in_the_way(const Action& action, const KernelState& actual) {
    const std::string prefix = model::dm_uuid(model::DmKind::gate, "");
    const DmDevice* gate = device_of(action);
    if (gate == nullptr || !gate->uuid.starts_with(prefix) || !is_disk_reference(leg_device(*gate)))
        return nullptr;
    const std::string_view disk = leg_device(*gate);
    const std::vector<Extent> extents = extents_on(disk, *gate);
    // A failover recreates gates over the same sectors, and need not wait for the scan below.
    if (const auto old = actual.dm.find(gate->uuid);
        old != actual.dm.end() && extents_on(disk, old->second) == extents)
        return nullptr;
    for (auto other = actual.dm.lower_bound(prefix);
         other != actual.dm.end() && other->first.starts_with(prefix); ++other) {
        if (other->first != gate->uuid && overlap(extents, extents_on(disk, other->second)))
            return &other->second;
    }
    return nullptr;
}

}  // namespace dnvme::plan
