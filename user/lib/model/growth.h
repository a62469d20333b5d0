// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/result.h"
#include "model/layout.h"

/// The extents of pools, and the progress of a resize. Pure. The thin layer decides how much a
/// pool grows.
namespace dnvme::model {

/// An extent of a device, in bytes.
struct Piece {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;

    bool operator==(const Piece&) const = default;
};

/// Translates an offset in the concatenation of @p pieces. Returns nullopt if it is beyond their
/// end.
std::optional<std::uint64_t> locate(const std::vector<Piece>& pieces, std::uint64_t offset);
/// Inverse of locate(). Returns nullopt if no piece contains @p position.
std::optional<std::uint64_t> offset_in(const std::vector<Piece>& pieces, std::uint64_t position);

/// Returns the volume with a size of @p size_bytes.
v1::Volume with_size(v1::Volume volume, std::uint64_t size_bytes);

/// Call before the size changes. The new size needs legs that have grown like @p grown.
void note_resize(v1::Volume& volume, const v1::Leg& grown);

/// Call before a resize. Starts progress tracking (v1::Growth) for a multi-node volume.
void begin_growth(v1::Volume& volume);
/// Returns the size that a controller's frontend exposes according to the record.
std::uint64_t size_shown(const v1::Volume& volume, std::uint32_t controller);

/// Returns the size that a controller's frontend should expose, at most that for which the legs
/// have grown. The owner exposes no more than some controller already does.
std::uint64_t size_to_show(const v1::Volume& volume, std::uint32_t controller);

/// Whether the size that hosts see has ever grown.
bool was_resized(const v1::Volume& volume);
/// Returns the controllers, except the owner, that do not expose the full size yet.
std::vector<std::uint32_t> not_grown(const v1::Volume& volume);
/// Record that all legs have grown for @p size_bytes, or that a controller's frontend exposes it.
void record_legs_grown(v1::Volume& volume, std::uint64_t size_bytes);
void record_frontend_grown(v1::Volume& volume, std::uint32_t controller, std::uint64_t size_bytes);

/// Whether the pools start small and grow as they fill. Precondition: the volume has legs.
bool is_thin(const v1::Volume& volume);

/// Whether the pool covers v1::Leg.pool_demand_bytes without using spare blocks.
bool has_all_blocks(const v1::Leg& leg);

/// The extents of a thin pool's metadata and data areas on the leg's underlying device.
struct PoolAreas {
    std::vector<Piece> metadata;
    std::vector<Piece> data;
};
PoolAreas pool_areas(const v1::Leg& leg);

}  // namespace dnvme::model
