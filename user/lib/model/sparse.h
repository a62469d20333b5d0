// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "dnvme/v1/records.pb.h"

/// Legs with sparse members. See Documentation/internals/space.md. All sizes are in bytes. Pure.
namespace dnvme::model {

/// The id of the balloon in each pool. It is the highest that dm-thin supports.
inline constexpr std::uint32_t kBalloonThinId = (1U << 24U) - 1;

/// The part of the pool's data area that volumes and snapshots can use, including spare blocks.
inline std::uint64_t usable_bytes(const v1::Leg& leg) {
    return leg.pool_data_bytes() - leg.sparse().returned_bytes();
}

/// The amount by which the balloon lowers the limit of each member.
std::uint64_t freed_bytes(const v1::Leg& leg);
/// The size of the first part of each member, beyond which nothing was ever written.
/// Precondition: the leg has members.
std::uint64_t span_bytes(const v1::Leg& leg);

/// Whether the node of @p member has confirmed its limit. True if it is not sparse.
inline bool is_ready(const v1::LogicalDisk& member) {
    return member.ready_bytes() >= member.limit_bytes();
}
/// Whether @p member receives writes, and so must be ready before its pool can use more space.
inline bool delays_growth(const v1::LogicalDisk& member) {
    return member.sync() != v1::LogicalDisk::STALE && !is_ready(member);
}
/// Whether v1::SparseLeg.held is in effect.
bool is_held(const v1::Leg& leg);

/// Whether the pools of @p volume can have a balloon. Precondition: it has legs.
bool can_return_space(const v1::Volume& volume);
/// Whether the balloon may have more blocks than it should.
inline bool is_deflating(const v1::Leg& leg) {
    return leg.sparse().mapped_bytes() > leg.sparse().returned_bytes();
}
/// Whether the balloon has yet to reach its recorded size.
bool has_balloon_work(const v1::Leg& leg);
/// Whether the limits may fall, which requires that no member lacks the zeroes of the balloon.
bool may_lower_limits(const v1::Leg& leg);

/// Records that the balloon has no blocks beyond its recorded size. With @p is_full, it also has
/// all others, which lowers the limits if may_lower_limits().
void record_balloon(v1::Leg& leg, bool is_full);
/// Records that the balloon of @p leg may have any blocks, because its pool can be older or newer
/// than the record. @p leg belongs to the base volume @p volume.
void distrust_balloon(const v1::Volume& volume, v1::Leg& leg);

}  // namespace dnvme::model
