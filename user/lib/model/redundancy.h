// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"

/// RAID levels: how data is distributed over the members of a leg. Pure.
namespace dnvme::model {

/// RAID chunk size in bytes, for the levels that stripe.
inline constexpr std::uint64_t kRaidChunk = 64 << 10;

/// The RAID level and member count of a leg.
struct Shape {
    v1::Redundancy redundancy = v1::REDUNDANCY_NONE;
    std::uint32_t members = 1;

    bool operator==(const Shape&) const = default;
};

/// Validates a level and member count. @p members 0 selects the default (none 1, raid1 2, raid5 3,
/// raid6 4, raid10 4). Errors: invalid (unknown level, or a count outside these ranges: none 1,
/// raid1 2-4, raid5 3-16, raid6 4-16, raid10 4-16 and even).
Result<Shape> make_shape(v1::Redundancy redundancy, std::uint32_t members);

/// Returns the shape of the volume's legs. A record without a member count has the default count.
Result<Shape> shape_of(const v1::Volume& volume);

/// Returns the value for Volume.members: 0 for the shapes that all daemon versions know (none, and
/// raid1 with two members).
std::uint32_t recorded_members(const Shape& shape);

/// Returns the number of members' worth of data in a leg, excluding copies and parity.
std::uint32_t data_members(const Shape& shape);

/// Whether the device stack includes dm-raid.
bool has_raid(v1::Redundancy redundancy);
/// Whether each leg is a separate volume record. See multi_active.h.
inline bool is_multi_active(const v1::Volume& volume) {
    return volume.redundancy() == v1::REDUNDANCY_MULTI_ACTIVE;
}
/// Whether the level uses parity (raid5, raid6). Reconstruction from parity is correct only while
/// the members are consistent.
bool has_parity(v1::Redundancy redundancy);
/// Whether data is striped over the members, in chunks of kRaidChunk.
bool has_stripes(v1::Redundancy redundancy);

/// Whether all members of the volume are in-sync according to its record.
bool is_in_sync(const v1::Volume& volume);

/// Forces a full rebuild of the members that are not in-sync, regardless of the bitmaps.
void forget_bitmaps(v1::Leg& leg);

/// Sets Leg.rebuild_bytes_per_s on all legs of @p volume, rounded down to KiB. Errors: invalid (the
/// rate is neither 0 nor between 1 MiB and 1 TiB).
Status set_rebuild_rate(v1::Volume& volume, std::uint64_t bytes_per_s);

/// Whether a running leg has all its data if only the members marked in @p there are available.
bool survives(v1::Redundancy redundancy, const std::vector<bool>& there);

}  // namespace dnvme::model
