// SPDX-License-Identifier: Apache-2.0
#include "plan/desired/absent_thins.h"

#include <algorithm>

#include "base/words.h"
#include "model/pool_repair.h"
#include "plan/layers/thin/balloon.h"
#include "plan/layers/thin/thin.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

std::string pool_of(const v1::Leg& leg) {
    return kPoolKind.dm_uuid(leg.uuid());
}

bool has_lost_origin(const v1::Volume& volume, const std::set<ThinId>& lost) {
    return volume.pending_thin().has_origin_thin_id() &&
           std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
               return lost.contains({pool_of(leg), volume.pending_thin().origin_thin_id()});
           });
}

void fail_io(const v1::Volume& volume, const v1::Leg& leg, KernelState& kernel) {
    const auto thin = kernel.dm.find(kThinKind.dm_uuid(thin_uuid(volume, leg)));
    if (thin != kernel.dm.end())
        thin->second.table = {
            {.length_sectors = thin->second.sectors(), .type = "error", .params = ""}};
}

}  // namespace

std::optional<ThinId> thin_needed_by(const Action& action) {
    if (const auto* copy = std::get_if<CreateThin>(&action); copy != nullptr && copy->origin_id)
        return ThinId(copy->pool_uuid, *copy->origin_id);
    const DmDevice* device = device_of(action);
    if (device == nullptr || device->table.empty() || device->table[0].type != "thin")
        return std::nullopt;
    return ThinId(*dm_devices_below(*device).begin(),  // "pool" sorts before the gate of an origin
                  std::stoul(split_words(device->table[0].params).at(1)));
}

std::set<std::string> withdraw_absent_thins(const model::Cluster& cluster,
                                            const std::set<ThinId>& lost, Desired& desired) {
    std::set<std::string> without_origin;
    for (const auto& [name, volume] : cluster.volumes) {
        const bool is_in_repair = model::is_in_repair(volume);
        if ((lost.empty() && !is_in_repair) || !desired.built.contains(volume.uuid()))
            continue;
        if (has_lost_origin(volume, lost))
            without_origin.insert(volume.uuid());
        // No thin device is created or deleted for a volume that is not built.
        const bool is_on_hold = is_in_repair || without_origin.contains(volume.uuid());
        if (is_on_hold)
            desired.built.erase(volume.uuid());
        for (const v1::Leg& leg : volume.legs()) {
            if (is_on_hold || lost.contains({pool_of(leg), volume.thin_id()}))
                fail_io(volume, leg, desired.kernel);
            if (!is_in_repair)
                continue;
            desired.kernel.dm.erase(pool_of(leg));
            for (const std::string& uuid : balloon_parts(leg))
                desired.kernel.dm.erase(uuid);
        }
    }
    return without_origin;
}

}  // namespace dnvme::plan
