// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/device_plan.h"

#include <algorithm>

#include <linux/dm-dnvme.h>

#include "plan/state/references.h"

namespace dnvme::plan {

void DevicePlan::build(const std::string& uuid) {
    if (moved.contains(uuid))
        return;
    if (create.contains(uuid))
        add(CreateDm{.device = wanted.dm.at(uuid)});
    else if (reload.contains(uuid))
        add(ReloadDm{.device = wanted.dm.at(uuid)});
}

void DevicePlan::load(const DmDevice& device) {
    if (actual.dm.contains(device.uuid) && !remove.contains(device.uuid))
        add(ReloadDm{.device = device});
    else
        add(CreateDm{.device = device});
}

void DevicePlan::fail_gate(const std::string& gate) {
    const auto there = actual.dm.find(gate);
    if (there != actual.dm.end() && there->second.leg != DNVME_STATE_DEAD &&
        decided.insert(gate).second)
        add(FailMember{.uuid = gate});
}

bool DevicePlan::grows(const DmDevice& device) const {
    const auto there = actual.dm.find(device.uuid);
    return there != actual.dm.end() && there->second.sectors() < device.sectors();
}

bool DevicePlan::loses_base(const std::string& uuid) const {
    return std::ranges::any_of(dm_devices_below(actual.dm.at(uuid)),
                               [&](const std::string& base) { return remove.contains(base); });
}

}  // namespace dnvme::plan
