// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "plan/layers/thin/layout.h"

/// Decides how large the thin pools of a leg set must be. All pools of a volume grow to the same
/// size. A pool never shrinks, but can return space with its balloon (model/sparse.h). Pure.
///
/// The pool of a fully provisioned volume covers its demand: every writable volume in full, and
/// the blocks that the snapshots may hold. No write can therefore find it full. A thin pool grows
/// when it runs low, up to that demand. The metadata area always suffices for the data area.
///
/// All functions take a valid volume with pools; see gathered() for a multi-active one. They fail
/// with Code::invalid if a leg would exceed 2^26 blocks, 2^21 write-intent bitmap regions or the
/// 15.8 GiB of metadata that dm-thin supports.
namespace dnvme::plan {

/// Returns the layout that the pools of @p volume need for its size, for the other volumes of its
/// leg set in @p cluster, and for v1::Leg.snapshot_space. It is never smaller than the present one.
/// With @p is_generous, a data area that has to grow gets some more for later.
Result<LegLayout> layout_needed(const model::Cluster& cluster, const v1::Volume& volume,
                                bool is_generous = false);

/// Like layout_needed(), after growing the volume to at least @p size_bytes. Further errors:
/// invalid (the size is not larger).
Result<VolumeLayout> layout_grown(const model::Cluster& cluster, const v1::Volume& volume,
                                  std::uint64_t size_bytes);

/// A thin pool grows when no more than this amount is free. If its members are not sparse, it also
/// grows by this amount.
std::uint64_t pool_margin(const v1::Leg& leg);

/// Returns the layout after a thin pool has grown by @p bytes, or up to its demand. Further errors:
/// invalid (it covers its demand already).
Result<LegLayout> layout_filled(const model::Cluster& cluster, const v1::Volume& volume,
                                std::uint64_t bytes);

/// Returns the layout after each pool has gained spare blocks: 256 at first, then twice the current
/// number.
Result<LegLayout> layout_with_spare(const v1::Volume& volume);

/// Raises v1::Leg.snapshot_space for a new snapshot of @p volume. @p used is the space in use in
/// the fullest pool after that snapshot, which is not complete in @p cluster.
void note_snapshot_space(const model::Cluster& cluster, v1::Volume& volume,
                         const v1::PoolSpace& used);

/// Gives the pool of @p leg the sizes of @p layout. It takes blocks from the balloon first. The
/// members are not changed.
void set_pool_sizes(v1::Leg& leg, const LegLayout& layout);

/// Keeps the part of the pool that fits into @p capacity. An extent of metadata is kept whole.
void cut_pool(v1::Leg& leg, std::uint64_t capacity);

/// Returns the volume as it can be built until the members of its held legs are ready
/// (model::is_held()).
v1::Volume on_ready_members(v1::Volume volume);

/// Returns the volume as it can be built while its members have only @p member_bytes: with smaller
/// members and pools, and with the size that it had before the resizes that need more. The devices
/// built from the result are a subset of those built from the full record.
v1::Volume on_members_of(v1::Volume volume, std::uint64_t member_bytes);

}  // namespace dnvme::plan
