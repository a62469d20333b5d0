// SPDX-License-Identifier: Apache-2.0
#include "planned_move.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/redundancy.h"
#include "node_status.h"

namespace dnvme::daemon {

bool are_whole(const model::Places& places, const store::Statuses& statuses,
               const v1::Volume& volume) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        return leg.formatted() && std::ranges::all_of(leg.members(), [&](const auto& member) {
                   return member.sync() == v1::LogicalDisk::IN_SYNC
                              ? statuses.online.contains(places.node_of(member)) &&
                                    !(model::has_parity(volume.redundancy()) &&
                                      is_unsound(statuses, places.disk(member.disk_uuid())))
                              : !model::has_parity(volume.redundancy());
               });
    });
}

bool can_be_followed(const model::Places& places, const store::Statuses& statuses,
                     const v1::Volume& volume) {
    return std::ranges::all_of(places.above(volume), [&](const v1::Volume* top) {
        return top->shut() || statuses.online.contains(places.node_of(*top));
    });
}

std::optional<v1::Volume> move_planned(const model::Places& places, const store::Statuses& statuses,
                                       const v1::Volume& volume, std::uint32_t owner,
                                       const std::string& reason) {
    if (volume.deleting() || !model::may_hand_over(volume, owner) ||
        !model::is_handed_over(volume) || !statuses.online.contains(places.node_of(volume)) ||
        !statuses.online.contains(places.node_of(volume, owner)) ||
        places.takes_leave(places.node_of(volume, owner)) || !are_whole(places, statuses, volume)) {
        return std::nullopt;
    }
    v1::Volume moved = volume;
    model::take_elsewhere(moved, owner);
    moved.mutable_handover()->set_reason(reason);
    return moved;
}

}  // namespace dnvme::daemon
