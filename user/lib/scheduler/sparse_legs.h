// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "model/cluster.h"
#include "model/redundancy.h"
#include "plan/layers/thin/layout.h"

/// Sizes the members, margins and balloons of sparse legs. See Documentation/internals/space.md.
/// All sizes are in bytes. Pure.
namespace dnvme::plan {

/// Whether members with this much data can be sparse.
bool can_be_sparse(std::uint64_t data_bytes);
/// Makes the members of @p leg sparse, without changing any size. Precondition: they have
/// checksums and are in sync, and none moves.
void make_sparse(v1::Leg& leg);

/// Gives the members of a sparse leg the virtual size for its pool. With @p is_calm, that is when
/// the array can grow without disturbing a rebuild, it also gets room for later growth. Returns
/// whether the size has changed.
bool fit_array(v1::Leg& leg, const model::Shape& shape, bool is_calm);

/// Gives the pools of the sparse legs of @p volume the sizes of @p layout, and raises the limits of
/// their members accordingly. No slices are allocated. Returns whether an array must grow. Errors:
/// invalid (the members would be too large).
Result<bool> grow_sparse_legs(v1::Volume& volume, const LegLayout& layout);

/// The data in the fullest pool of a leg set, without its balloon.
struct PoolReading {
    std::uint64_t used_bytes = 0;
    std::int64_t unix_ms = 0;
};

/// The margin for the write rate since the last sample of @p volume. It changes gradually.
std::uint64_t next_margin(const v1::Volume& volume, PoolReading now);
/// The usable size that a thin pool should have. Its steps are large enough to keep the number of
/// slices low.
std::uint64_t thin_pool_bytes(const v1::Leg& leg, std::uint64_t used, std::uint64_t margin);
/// Records the margin and the sample in all legs.
void set_margin(v1::Volume& volume, std::uint64_t margin, PoolReading now);

/// A quick test that is false for most volumes for which return_space() has no result.
bool may_have_excess(const v1::Volume& volume, std::uint64_t used_bytes);
/// Returns the base volume @p volume with larger balloons, or nullopt if its pools have little to
/// return or are not at rest. @p most is the highest reading since its latest snapshot or later,
/// and @p bytes_per_s is the recent growth of the data.
std::optional<v1::Volume> return_space(const model::Cluster& cluster, v1::Volume volume,
                                       PoolReading most, std::uint64_t bytes_per_s);

}  // namespace dnvme::plan
