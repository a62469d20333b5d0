// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/records.pb.h"

/// Online move of a leg without redundancy to another disk. Pure.
///
/// During the move the leg has a second member, the successor. It is stale before the copy starts
/// and rebuilding during the copy. When it is in-sync, it becomes the only member.
namespace dnvme::model {

/// Index of the successor in the members of a moving leg.
inline constexpr int kSuccessor = 1;

inline bool is_moving(const v1::Volume& volume, const v1::Leg& leg) {
    return volume.redundancy() == v1::REDUNDANCY_NONE && leg.members_size() == kSuccessor + 1;
}

/// Whether the leg currently runs on a mirror of its member and the successor.
inline bool is_copying(const v1::Volume& volume, const v1::Leg& leg) {
    return is_moving(volume, leg) && leg.members(kSuccessor).sync() == v1::LogicalDisk::REBUILDING;
}

/// Replaces the member by the successor. Precondition: is_moving().
inline void end_move(v1::Leg& leg) {
    leg.mutable_members()->DeleteSubrange(0, 1);
}

}  // namespace dnvme::model
