// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/result.h"
#include "model/layout.h"

/// Resize arithmetic: the extents that each resize adds, and views of a volume at earlier sizes.
/// All legs of a volume grow together and by the same amount. Pure.
namespace dnvme::model {

/// An extent of a device, in bytes.
struct Piece {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;

    bool operator==(const Piece&) const = default;
};

/// Returns the disk extents of a member, in order. Their sizes add up to the member's size.
std::vector<Piece> slices_of(const v1::LogicalDisk& member);
/// Translates an offset in the concatenation of @p pieces. Returns nullopt if it is beyond their
/// end.
std::optional<std::uint64_t> locate(const std::vector<Piece>& pieces, std::uint64_t offset);

/// Extends a member by @p bytes at @p offset. Extends the last slice if it ends at @p offset, and
/// appends a new slice otherwise.
void add_slice(v1::LogicalDisk& member, std::uint64_t offset, std::uint64_t bytes);

/// Returns the size history of a leg, oldest first. The last entry holds the current sizes.
std::vector<v1::LegSizes> sizes_of(const v1::Leg& leg);

/// Returns the number of resizes. Precondition: the volume has legs.
int resizes_of(const v1::Volume& volume);

/// Returns the volume with only its first @p resizes resizes applied (0 to resizes_of()). The
/// devices built from the result are a subset of those built from the full record.
v1::Volume as_of(v1::Volume volume, int resizes);

/// Call before a resize. Starts progress tracking (v1::Growth) for a multi-node volume.
void begin_growth(v1::Volume& volume);
/// Returns the number of resizes that a controller's frontend exposes according to the record.
int resizes_shown(const v1::Volume& volume, std::uint32_t controller);
/// Returns the number of resizes that a controller's frontend should expose, at most as many as the
/// legs have applied. The owner exposes no more than some controller already does.
int resizes_to_show(const v1::Volume& volume, std::uint32_t controller);
/// Whether the size that hosts see has ever grown. Precondition: the volume has legs.
bool was_resized(const v1::Volume& volume);
/// Returns the controllers, except the owner, that do not expose the full size yet.
std::vector<std::uint32_t> not_grown(const v1::Volume& volume);
/// Record that all legs have applied, or that a controller's frontend exposes, @p resizes resizes.
void record_legs_grown(v1::Volume& volume, int resizes);
void record_frontend_grown(v1::Volume& volume, std::uint32_t controller, int resizes);

/// Whether the pools start small and grow as they fill. Precondition: the volume has legs.
bool is_thin(const v1::Volume& volume);
/// Returns the size of the data area of the leg's pool.
std::uint64_t pool_data_bytes(const v1::Leg& leg);
/// Whether the pool can back every block of the leg without using spare blocks.
bool has_all_blocks(const v1::Leg& leg);

/// The extents of a thin pool's metadata and data areas on the leg's underlying device.
struct PoolAreas {
    std::vector<Piece> metadata;
    std::vector<Piece> data;
};
PoolAreas pool_areas(const v1::Leg& leg);

/// Computes the layout after growing the volume to at least @p size_bytes. The number of legs,
/// chunk size, redundancy and pool block size do not change. Precondition: the volume is valid.
/// Errors: invalid (the size is not larger; the volume was resized 100 times, or 84 times if thin;
/// a leg would exceed 4 PiB, 2^26 blocks or 2^21 write-intent bitmap regions).
Result<VolumeLayout> layout_grown(const v1::Volume& volume, std::uint64_t size_bytes);

/// Computes the layout of a thin volume after each pool has grown by one pool_share(). Errors:
/// invalid (the volume was resized 100 times or is fully allocated).
Result<VolumeLayout> layout_filled(const v1::Volume& volume);

/// Computes the layout after each pool has gained spare blocks: 256 at first, then twice the
/// current number. Errors: invalid (the volume was resized 100 times, or its write-intent bitmap is
/// full).
Result<VolumeLayout> layout_with_spare(const v1::Volume& volume);

}  // namespace dnvme::model
