// SPDX-License-Identifier: Apache-2.0
#include "model/moves.h"

#include <algorithm>
#include <utility>

namespace dnvme::model {

bool is_moving(const v1::Leg& leg) {
    return std::ranges::any_of(leg.members(), &v1::LogicalDisk::has_successor);
}

void end_move(v1::LogicalDisk& member) {
    v1::LogicalDisk successor = member.successor();
    successor.set_gate_uuid(gate_uuid(member));
    successor.set_sync(v1::LogicalDisk::IN_SYNC);
    successor.clear_partial();
    successor.clear_fault_reason();
    member = std::move(successor);
}

void end_move_unfinished(v1::LogicalDisk& member) {
    v1::LogicalDisk successor = member.successor();
    successor.set_sync(v1::LogicalDisk::STALE);
    successor.clear_fault_reason();
    member = std::move(successor);
}

void end_move_of_stale(v1::LogicalDisk& member) {
    if (is_converting(member) && member.fault_reason() != v1::LogicalDisk::ERRORS)
        member.clear_successor();
    else if (member.has_successor())
        end_move_unfinished(member);
}

}  // namespace dnvme::model
