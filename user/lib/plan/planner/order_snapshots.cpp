// SPDX-License-Identifier: Apache-2.0
// The phases of a plan that create and delete the thin devices of snapshots and clones.
#include <algorithm>

#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "plan/layers/thin/thin.h"
#include "plan/planner/orderer.h"
#include "plan/policy/reach.h"

namespace dnvme::plan {

SnapshotSteps Orderer::plan_snapshots() const {
    return snapshot_steps(cluster_, desired_.node, actual_,
                          [this](const v1::Volume& volume) { return readiness_of(volume); });
}

SnapshotReadiness Orderer::readiness_of(const v1::Volume& volume) const {
    if (const auto why = desired_.down.find(volume.uuid()); why != desired_.down.end())
        return {.is_ready = false, .obstacle = why->second};
    const auto is_unsettled = [this](const std::string& uuid) {
        const auto there = actual_.dm.find(uuid);
        return diff_.create_dm.contains(uuid) || diff_.reload_dm.contains(uuid) ||
               diff_.remove_dm.contains(uuid) ||
               (there != actual_.dm.end() &&
                (there->second.suspended || there->second.is_busy || there->second.is_paused));
    };
    return {
        .is_ready = desired_.built.contains(volume.uuid()) && !volume.has_pending_thin() &&
                    std::ranges::none_of(all_parts(volume), is_unsettled) &&
                    std::ranges::none_of(all_parts(model::base_of(cluster_, volume)), is_unsettled),
        .obstacle = ""};
}

/// A frontend that stays must drop its cached block state of the previous thin devices. The end of
/// a pause has that effect.
void Orderer::finish_thins(const v1::Volume& volume) {
    if (!volume.has_pending_thin() || !desired_.built.contains(volume.uuid()))
        return;
    const DmDevice* frontend = live_frontend(volume, actual_);
    if (frontend != nullptr && !diff_.reload_dm.contains(frontend->uuid) &&
        !diff_.remove_dm.contains(frontend->uuid)) {
        add(Pause{.uuid = frontend->uuid});
        add(Unpause{.uuid = frontend->uuid});
    }
    add(MarkCloned{
        .volume_uuid = volume.uuid(), .thin_id = volume.thin_id(), .volume = volume.name()});
}

/// The dm devices of these thin devices were removed or reloaded earlier in the plan, and pending
/// clones of them were created.
void Orderer::delete_thins() {
    for (const auto& [name, volume] : model::base_volumes(cluster_)) {
        if (volume.deleted_thin_ids().empty() || !desired_.built.contains(volume.uuid()))
            continue;
        const auto& ids = volume.deleted_thin_ids();
        for (const std::uint32_t id : ids) {
            for (const v1::Leg& leg : volume.legs())
                add(DeleteThin{.pool_uuid = kPoolKind.dm_uuid(leg.uuid()), .thin_id = id});
        }
        add(ForgetThins{
            .volume_uuid = volume.uuid(), .thin_ids = {ids.begin(), ids.end()}, .volume = name});
    }
}

}  // namespace dnvme::plan
