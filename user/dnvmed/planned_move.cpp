// SPDX-License-Identifier: Apache-2.0
#include "planned_move.h"

#include <algorithm>
#include <cstdlib>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/redundancy.h"
#include "node_status.h"

namespace dnvme::daemon {

namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kDayMs = 24 * 60 * kMinuteMs;
/// 17 hours between the last of those that count as one series.
constexpr std::uint32_t kMostDoublings = 10;

/// Either way: a clock that was wrong then must not hold up anything for longer.
std::int64_t since_last(const v1::Volume& volume, std::int64_t now_unix_ms) {
    return std::abs(now_unix_ms - volume.own_moves().last_unix_ms());
}

}  // namespace

bool are_whole(const model::Places& places, const store::Statuses& statuses,
               const v1::Volume& volume) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        return leg.formatted() && std::ranges::all_of(leg.members(), [&](const auto& member) {
                   return member.sync() == v1::LogicalDisk::IN_SYNC
                              ? statuses.online.contains(places.node_of(member)) &&
                                    !(model::has_parity(volume.redundancy()) &&
                                      is_missed(statuses, places.disk(member.disk_uuid())))
                              : !model::has_parity(volume.redundancy());
               });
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

bool may_move_again(const v1::Volume& volume, std::int64_t now_unix_ms) {
    const std::uint32_t count = volume.own_moves().count();
    return count == 0 ||
           since_last(volume, now_unix_ms) >= (kMinuteMs << std::min(count, kMostDoublings));
}

void note_own_move(v1::Volume& volume, std::int64_t now_unix_ms) {
    const bool follows = since_last(volume, now_unix_ms) < kDayMs;
    v1::OwnMoves& moves = *volume.mutable_own_moves();
    moves.set_count(follows ? moves.count() + 1 : 1);
    moves.set_last_unix_ms(now_unix_ms);
}

}  // namespace dnvme::daemon
