// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/records.pb.h"

/// How a leg without redundancy comes to another disk while it is used. For so long its record has
/// a second member, the successor: stale until it is copied to, rebuilding while it is, and the
/// only one from the moment when it is in-sync. Pure.
namespace dnvme::model {

/// Index of the successor among the members of a leg that moves.
inline constexpr int kSuccessor = 1;

inline bool is_moving(const v1::Volume& volume, const v1::Leg& leg) {
    return volume.redundancy() == v1::REDUNDANCY_NONE && leg.members_size() == kSuccessor + 1;
}

/// It stands on a mirror over its member and the successor.
inline bool is_copying(const v1::Volume& volume, const v1::Leg& leg) {
    return is_moving(volume, leg) && leg.members(kSuccessor).sync() == v1::LogicalDisk::REBUILDING;
}

/// The successor takes the place of the member. Precondition: is_moving().
inline void end_move(v1::Leg& leg) {
    leg.mutable_members()->DeleteSubrange(0, 1);
}

}  // namespace dnvme::model
