// SPDX-License-Identifier: Apache-2.0
#include "scheduler/sparse_legs.h"

#include <algorithm>

#include <fmt/format.h>
#include <linux/dm-dnvme-member.h>

#include "base/size.h"
#include "model/checksums.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/pool_repair.h"
#include "model/snapshots.h"
#include "model/sparse.h"
#include "plan/layers/stack.h"
#include "plan/layers/thin/pool_layout.h"

namespace dnvme::plan {
namespace {

constexpr std::uint64_t kMaxSparse = DNVME_MEMBER_SPARSE_EXTENTS_MAX * model::kMiB;

/// An array is this many times as large as its pool may become. md steps through the empty part of
/// a striped array chunk by chunk, so that gets less.
constexpr std::uint64_t kHeadroom = 4;
constexpr std::uint64_t kStripedHeadroom = 2;
/// In a raid10, md does that without a pause. Only this much unused demand gets headroom.
constexpr std::uint64_t kRaid10Reach = 128 * model::kGiB;

/// The margin lasts this long at the measured rate: a store outage of a minute, and the growth.
constexpr std::uint64_t kMarginSeconds = 75;
/// One growth multiplies the margin by at most this, so that a short burst takes little space.
constexpr std::uint64_t kMarginRise = 4;
/// A pool grows, and returns space, in steps of at least this fraction of its size.
constexpr std::uint64_t kStepShare = 32;
constexpr std::uint64_t kLeastReturn = 16 * model::kMiB;
/// The disks get the space of each step when it is complete.
constexpr std::uint64_t kLargestReturn = 64 * model::kGiB;

std::uint64_t member_for(const v1::Leg& leg, const model::Shape& shape, std::uint64_t data_bytes) {
    return member_bytes_for(shape, Scope::leg, leg.pool_metadata_bytes() + data_bytes);
}

v1::SparseLeg::Held held_state(const v1::Leg& leg) {
    v1::SparseLeg::Held held;
    held.mutable_pool()->set_metadata_bytes(leg.pool_metadata_bytes());
    held.mutable_pool()->set_data_bytes(leg.pool_data_bytes());
    held.set_balloon_bytes(leg.sparse().zeroed_bytes());
    held.set_margin_bytes(leg.sparse().margin_bytes());
    held.set_growths(leg.sparse().growths());
    return held;
}

/// Returns whether the limit has risen.
bool grow_pool(v1::Leg& leg, const model::Shape& shape, const LegLayout& layout) {
    const v1::SparseLeg::Held held = model::is_held(leg) ? leg.sparse().held() : held_state(leg);
    const std::uint64_t span = model::span_bytes(leg);
    set_pool_sizes(leg, layout);
    const std::uint64_t limit =
        std::max(span, member_for(leg, shape, leg.pool_data_bytes())) - model::freed_bytes(leg);
    if (limit <= leg.members(0).limit_bytes())
        return false;
    *leg.mutable_sparse()->mutable_held() = held;
    model::change_logical_disks(leg, [&](auto& member) { member.set_limit_bytes(limit); });
    return true;
}

std::uint64_t least_return(const v1::Leg& leg) {
    return std::max(kLeastReturn, model::usable_bytes(leg) / kStepShare);
}

/// Whether no change is in progress that would make a reading, or the demand, too low.
bool is_at_rest(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto is_changing = [](const v1::Volume* one) {
        return one->has_pending_thin() || one->has_growth() || one->has_transfer() ||
               one->deleting();
    };
    const auto is_being_taken = [&](const auto& entry) {
        return !model::is_complete(entry.second) &&
               std::ranges::count(entry.second.parts(), volume.uuid(),
                                  &v1::Snapshot::Part::leg_set) != 0;
    };
    return !volume.has_flatten() && !volume.has_copy_of() && volume.deleted_thin_ids().empty() &&
           model::has_served(volume) && !model::is_in_repair(volume) &&
           std::ranges::all_of(volume.legs(),
                               [](const v1::Leg& leg) {
                                   return leg.formatted() && model::may_lower_limits(leg) &&
                                          !model::has_balloon_work(leg);
                               }) &&
           std::ranges::none_of(model::volumes_on(cluster, volume.uuid()), is_changing) &&
           std::ranges::none_of(cluster.snapshots, is_being_taken);
}

}  // namespace

bool can_be_sparse(std::uint64_t data_bytes) {
    return data_bytes <= kMaxSparse;
}

void make_sparse(v1::Leg& leg) {
    leg.mutable_sparse();
    for (v1::LogicalDisk& member : *leg.mutable_members()) {
        member.set_virtual_bytes(model::room_bytes(member));
        member.set_limit_bytes(member.virtual_bytes());
        member.set_ready_bytes(member.virtual_bytes());
    }
}

bool fit_array(v1::Leg& leg, const model::Shape& shape, bool is_calm) {
    const std::uint64_t span = model::span_bytes(leg);
    const std::uint64_t full =
        std::clamp(member_for(leg, shape, leg.pool_demand_bytes()), span,
                   shape.redundancy == v1::REDUNDANCY_RAID10 ? span + kRaid10Reach : UINT64_MAX);
    const std::uint64_t size = leg.members(0).virtual_bytes();
    if (size >= (is_calm ? full + full / 2 : span))
        return false;
    const std::uint64_t headroom =
        model::has_stripes(shape.redundancy) ? kStripedHeadroom : kHeadroom;
    const std::uint64_t wanted =
        std::max(span, std::min({headroom * full, kMaxSparse, largest_member(leg, shape)}));
    if (wanted <= size)
        return false;
    model::change_logical_disks(leg, [&](auto& member) { member.set_virtual_bytes(wanted); });
    return true;
}

Result<bool> grow_sparse_legs(v1::Volume& volume, const LegLayout& layout) {
    const model::Shape shape = model::shape_of(volume).value();
    const bool is_calm =
        model::is_in_sync(volume) && std::ranges::none_of(volume.legs(), model::is_moving);
    bool has_risen = false;
    bool has_larger_array = false;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (!leg.has_sparse())
            continue;
        has_risen |= grow_pool(leg, shape, layout);
        if (!can_be_sparse(model::span_bytes(leg)))
            return fail(Code::invalid,
                        fmt::format("its members hold {} each at most: create a new volume",
                                    format_size(kMaxSparse)));
        has_larger_array |= fit_array(leg, shape, is_calm);
    }
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (leg.has_sparse() && has_risen)
            leg.mutable_sparse()->set_growths(leg.sparse().growths() + 1);
    }
    return has_larger_array;
}

/// A pool that cannot return its margin keeps it below a fixed share of the demand.
std::uint64_t next_margin(const v1::Volume& volume, PoolReading now) {
    const v1::Leg& leg = volume.legs(0);
    const v1::SparseLeg& sparse = leg.sparse();
    const std::uint64_t margin = pool_margin(leg);
    const std::uint64_t written = now.used_bytes - std::min(now.used_bytes, sparse.sample_bytes());
    const double seconds = std::max(
        1e-3,
        (static_cast<double>(now.unix_ms) - static_cast<double>(sparse.sample_unix_ms())) / 1e3);
    const std::uint64_t most = model::can_return_space(volume)
                                   ? leg.pool_demand_bytes()
                                   : pool_share(leg.pool_demand_bytes(), leg.pool_block_bytes());
    const auto wanted = static_cast<std::uint64_t>(
        std::min(static_cast<double>(written) / seconds * kMarginSeconds,
                 static_cast<double>(std::min(most, kMarginRise * margin))));
    return model::whole_blocks(std::max({wanted, margin / 2, least_margin(leg.pool_block_bytes())}),
                               leg.pool_block_bytes());
}

std::uint64_t thin_pool_bytes(const v1::Leg& leg, std::uint64_t used, std::uint64_t margin) {
    const std::uint64_t step =
        std::max({margin / 2, used / kStepShare, least_margin(leg.pool_block_bytes())});
    return model::whole_blocks(used + margin + step, leg.pool_block_bytes());
}

void set_margin(v1::Volume& volume, std::uint64_t margin, PoolReading now) {
    for (v1::Leg& leg : *volume.mutable_legs()) {
        v1::SparseLeg& sparse = *leg.mutable_sparse();
        sparse.set_margin_bytes(margin / leg.pool_block_bytes() * leg.pool_block_bytes());
        sparse.set_sample_bytes(now.used_bytes);
        sparse.set_sample_unix_ms(now.unix_ms);
    }
}

bool may_have_excess(const v1::Volume& volume, std::uint64_t used_bytes) {
    const v1::Leg& leg = volume.legs(0);
    if (!model::can_return_space(volume))
        return false;
    const std::uint64_t least =
        leg.thin() && volume.last_thin_id() == 0
            ? thin_pool_bytes(leg, used_bytes, least_margin(leg.pool_block_bytes()))
            : used_bytes;
    return (leg.thin() || volume.last_thin_id() != 0) &&
           least + least_return(leg) <= model::usable_bytes(leg);
}

std::optional<v1::Volume> return_space(const model::Cluster& cluster, v1::Volume volume,
                                       PoolReading most, std::uint64_t bytes_per_s) {
    if (!may_have_excess(volume, most.used_bytes) || !is_at_rest(cluster, volume))
        return std::nullopt;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (leg.snapshot_space().data_bytes() > most.used_bytes)
            leg.mutable_snapshot_space()->set_data_bytes(most.used_bytes);
    }
    auto layout = layout_needed(cluster, volume);
    if (!layout)
        return std::nullopt;
    const v1::Leg& first = volume.legs(0);
    const std::uint64_t block = first.pool_block_bytes();
    const std::uint64_t margin =
        std::clamp(bytes_per_s * kMarginSeconds, least_margin(block), pool_margin(first));
    std::uint64_t data = layout->pool_demand;
    if (first.thin())
        data = std::min(data, thin_pool_bytes(first, most.used_bytes, margin));
    data = std::max({data, model::whole_blocks(most.used_bytes, block), block,
                     layout->pool_data - std::min(layout->pool_data, kLargestReturn)});
    if (data + first.pool_spare_bytes() + least_return(first) > model::usable_bytes(first))
        return std::nullopt;
    layout->pool_data = data;
    layout->pool_metadata = first.pool_metadata_bytes();
    set_margin(volume, margin, most);
    for (v1::Leg& leg : *volume.mutable_legs())
        set_pool_sizes(leg, *layout);
    return volume;
}

}  // namespace dnvme::plan
