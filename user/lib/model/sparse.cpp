// SPDX-License-Identifier: Apache-2.0
#include "model/sparse.h"

#include <algorithm>

#include "model/checksums.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/redundancy.h"

namespace dnvme::model {

std::uint64_t freed_bytes(const v1::Leg& leg) {
    return leg.sparse().zeroed_bytes() / kMiB * kMiB;
}

std::uint64_t span_bytes(const v1::Leg& leg) {
    const v1::LogicalDisk& member = leg.members(0);
    return leg.has_sparse() ? member.limit_bytes() + freed_bytes(leg) : data_bytes(member);
}

bool is_held(const v1::Leg& leg) {
    return leg.sparse().has_held() && std::ranges::any_of(LogicalDisks(leg), delays_growth);
}

/// In a striped array, the share of each member depends on which blocks the balloon has. The pool
/// of a volume with an origin ignores discards.
bool can_return_space(const v1::Volume& volume) {
    return volume.legs(0).has_sparse() && !has_stripes(volume.redundancy()) && !volume.has_origin();
}

bool has_balloon_work(const v1::Leg& leg) {
    return leg.sparse().zeroed_bytes() < leg.sparse().mapped_bytes() || leg.sparse().needs_refill();
}

bool may_lower_limits(const v1::Leg& leg) {
    return std::ranges::all_of(LogicalDisks(leg), [](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC && is_ready(member);
    });
}

void record_balloon(v1::Leg& leg, bool is_full) {
    v1::SparseLeg& sparse = *leg.mutable_sparse();
    sparse.set_mapped_bytes(sparse.returned_bytes());
    if (!is_full)
        return;
    sparse.clear_needs_refill();
    if (!may_lower_limits(leg))
        return;
    const std::uint64_t span = span_bytes(leg);
    sparse.set_zeroed_bytes(sparse.returned_bytes());
    sparse.clear_held();
    for (v1::LogicalDisk& member : *leg.mutable_members()) {
        member.set_limit_bytes(span - freed_bytes(leg));
        member.set_ready_bytes(member.limit_bytes());
    }
}

void distrust_balloon(const v1::Volume& volume, v1::Leg& leg) {
    if (can_return_space(volume) && (leg.thin() || volume.last_thin_id() != 0))
        leg.mutable_sparse()->set_mapped_bytes(leg.pool_data_bytes());
}

}  // namespace dnvme::model
