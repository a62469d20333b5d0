// SPDX-License-Identifier: Apache-2.0
// Pools that run low, balloons, and sparse members that change their size. See
// Documentation/internals/space.md.
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/checksums.h"
#include "model/growth.h"
#include "model/moves.h"
#include "model/sparse.h"
#include "plan/desired/desired_builder.h"

namespace dnvme::plan {
namespace {

/// The balloon_state() of @p leg, or 0 if its balloon lacks the wanted table.
char settled_state(const KernelState& actual, const KernelState& desired, const v1::Leg& leg) {
    const DmDevice* there = kBalloonKind.find(actual, leg.uuid());
    const DmDevice* wanted = kBalloonKind.find(desired, leg.uuid());
    return there == nullptr || wanted == nullptr || there->is_busy || there->table != wanted->table
               ? '\0'
               : balloon_state(*there);
}

}  // namespace

/// Grows the pools if a thin one has few free blocks, or a write waits for a block. A pool must
/// first have all its recorded space. An exhausted pool may be unable to commit a deflation, so the
/// growth does not wait for that.
void DesiredBuilder::fill(const v1::Volume& volume) {
    bool runs_full = false;
    std::uint64_t used = 0;
    for (const v1::Leg& leg : volume.legs()) {
        const DmDevice* pool = kPoolKind.find(reach_.actual(), leg.uuid());
        if (pool == nullptr || model::is_held(leg) ||
            pool->sectors() != leg.pool_data_bytes() / model::kSector)
            continue;
        if (model::is_deflating(leg) &&
            !(pool->is_exhausted &&
              settled_state(reach_.actual(), desired_.kernel, leg) == DNVME_BALLOON_COMMITTING))
            continue;
        runs_full |= pool->is_exhausted || (pool->is_low && !model::has_all_blocks(leg));
        used = std::max(used, without_balloon(reach_.actual(), leg, pool->used_bytes));
    }
    if (runs_full)
        desired_.filling.push_back({.volume_uuid = volume.uuid(),
                                    .epoch = volume.epoch(),
                                    .data_bytes = model::usable_bytes(volume.legs(0)),
                                    .volume = volume.name(),
                                    .spare = model::has_all_blocks(volume.legs(0)),
                                    .used_bytes = used});
}

void DesiredBuilder::report_balloon(const v1::Volume& volume, const v1::Leg& leg) {
    if (!model::has_balloon_work(leg) || model::is_held(leg))
        return;
    const char state = settled_state(reach_.actual(), desired_.kernel, leg);
    const bool is_full = state == DNVME_BALLOON_FULL;
    const bool has_deflated = is_full || state == DNVME_BALLOON_FILLING;
    if ((has_deflated && model::is_deflating(leg)) ||
        (is_full && (model::may_lower_limits(leg) || leg.sparse().needs_refill())))
        desired_.balloons.push_back({.volume_uuid = volume.uuid(),
                                     .epoch = volume.epoch(),
                                     .leg_uuid = leg.uuid(),
                                     .size_bytes = leg.sparse().returned_bytes(),
                                     .is_full = is_full,
                                     .volume = volume.name()});
}

void DesiredBuilder::follow_limits(const v1::Volume& volume) {
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            if ((!model::is_ready(member) || model::room_bytes(member) > member.limit_bytes()) &&
                leg.has_sparse() && topology().node_of(member) == settings_.node)
                follow_limit(volume, leg, member);
        }
    }
}

/// A member without a device is ready, because any later table has the recorded limit. A member
/// that shrinks must stop mapping the end of its slices before the record gives that away.
void DesiredBuilder::follow_limit(const v1::Volume& volume, const v1::Leg& leg,
                                  const v1::LogicalDisk& member) {
    const DmDevice* there = kSumsKind.find(reach_.actual(), member.uuid());
    const auto space = there == nullptr ? std::nullopt : member_space(*there);
    if (there != nullptr && (!space || there->is_busy || space->limit != member.limit_bytes() ||
                             space->growths != leg.sparse().growths()))
        return;
    const bool has_excess = model::room_bytes(member) > member.limit_bytes();
    if (space && has_excess && space->needed <= space->limit) {
        if (const auto wanted = desired_.kernel.dm.find(there->uuid);
            wanted != desired_.kernel.dm.end() && member_space(wanted->second))
            drop_excess_room(wanted->second);
    }
    const bool has_shrunk = space && has_excess && space->room == space->limit;
    if (has_shrunk || !model::is_ready(member))
        desired_.limits.push_back({.volume_uuid = volume.uuid(),
                                   .member_uuid = member.uuid(),
                                   .limit_bytes = member.limit_bytes(),
                                   .has_shrunk = has_shrunk,
                                   .where = reach_.where(member)});
}

}  // namespace dnvme::plan
