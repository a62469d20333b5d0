// SPDX-License-Identifier: Apache-2.0
#include "ha/switchover.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/owner_change.h"
#include "model/redundancy.h"

namespace dnvme::daemon {

bool are_whole(const model::Topology& topology, HealthReport health, const v1::Volume& volume) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        return leg.formatted() && std::ranges::all_of(leg.members(), [&](const auto& member) {
                   return member.sync() == v1::LogicalDisk::IN_SYNC
                              ? health.is_online(topology.node_of(member)) &&
                                    !(model::has_parity(volume.redundancy()) &&
                                      health.is_faulty(topology, member))
                              : !model::has_parity(volume.redundancy());
               });
    });
}

bool can_be_followed(const model::Topology& topology, HealthReport health,
                     const v1::Volume& volume) {
    return std::ranges::all_of(topology.above(volume), [&](const v1::Volume* top) {
        return top->fenced() || health.is_online(topology.node_of(*top));
    });
}

std::optional<v1::Volume> move_planned(const model::Topology& topology, HealthReport health,
                                       const v1::Volume& volume, std::uint32_t owner,
                                       const std::string& reason) {
    if (volume.deleting() || !model::may_change_owner(volume, owner) ||
        !model::is_taken_over(volume) || !health.is_online(topology.node_of(volume)) ||
        !health.is_online(topology.node_of(volume, owner)) ||
        topology.is_evacuating(topology.node_of(volume, owner)) ||
        !are_whole(topology, health, volume)) {
        return std::nullopt;
    }
    v1::Volume moved = volume;
    model::move_owner(moved, owner);
    moved.mutable_owner_change()->set_reason(reason);
    return moved;
}

}  // namespace dnvme::daemon
