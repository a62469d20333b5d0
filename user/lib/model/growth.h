// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/result.h"
#include "model/layout.h"

/// How volumes grow: what each resize puts where, and how to look at a volume as it was before.
/// Pure. All legs of a volume are resized together, by the same.
namespace dnvme::model {

/// Part of a device, in bytes.
struct Piece {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;

    bool operator==(const Piece&) const = default;
};

/// The pieces of its disk that are a member, in order. Together they have its size.
std::vector<Piece> slices_of(const v1::LogicalDisk& member);
/// Translates an offset in the concatenation of @p pieces. Not set if it is beyond their end.
std::optional<std::uint64_t> locate(const std::vector<Piece>& pieces, std::uint64_t offset);

/// @p bytes more for a member: behind its last slice if @p offset is where that ends, else as a
/// further one.
void add_slice(v1::LogicalDisk& member, std::uint64_t offset, std::uint64_t bytes);

/// What a leg takes and has ever taken, the oldest first; the last is what its record says of now.
std::vector<v1::LegSizes> sizes_of(const v1::Leg& leg);

/// How often a volume was resized. Precondition: it has legs.
int resizes_of(const v1::Volume& volume);

/// The volume as it is recorded but for all resizes after the first @p resizes, 0 to resizes_of().
/// Whatever is built from it is part of what is built from the record.
v1::Volume as_of(v1::Volume volume, int resizes);

/// To be called when a volume is about to be resized: where its controllers are on several nodes,
/// its record tells how far that has come from here on (see v1::Growth).
void begin_growth(v1::Volume& volume);
/// How many resizes the front of a controller shows, as far as that is on record.
int resizes_shown(const v1::Volume& volume, std::uint32_t controller);
/// How many of the resizes that its legs have taken the front of a controller is to show: the
/// owner's no more than some controller does already.
int resizes_to_show(const v1::Volume& volume, std::uint32_t controller);
/// Whether hosts have ever seen it smaller. Precondition: it has legs.
bool was_resized(const v1::Volume& volume);
/// Controllers that do not show all of the volume yet, but for its owner.
std::vector<std::uint32_t> not_grown(const v1::Volume& volume);
/// All legs have taken so many resizes; or the front of a controller shows them.
void record_legs_grown(v1::Volume& volume, int resizes);
void record_front_grown(v1::Volume& volume, std::uint32_t controller, int resizes);

/// A thin volume's pools begin small, and grow as they fill. Precondition: it has legs.
bool is_thin(const v1::Volume& volume);
/// What the data area of the leg's pool has.
std::uint64_t pool_data_bytes(const v1::Leg& leg);
/// Whether that is a block for each of the leg, beside the spare ones.
bool has_all_blocks(const v1::Leg& leg);

/// Where the two areas of a leg's thin pool are on the device that the leg is built on.
struct PoolAreas {
    std::vector<Piece> metadata;
    std::vector<Piece> data;
};
PoolAreas pool_areas(const v1::Leg& leg);

/// What the volume takes when hosts see at least @p size_bytes of it. Legs, chunk, redundancy and
/// the blocks of the pools stay. Precondition: a volume that can be built.
/// Errors: invalid (no larger than it is, or larger than it can become: it was resized 100 times,
/// 84 if it is thin, or a leg has more than 4 PiB, 2^26 blocks or 2^21 regions of the write-intent
/// bitmap).
Result<VolumeLayout> layout_grown(const v1::Volume& volume, std::uint64_t size_bytes);

/// What a thin volume takes when each of its pools has got one more share. Errors: invalid (it was
/// resized 100 times, or has all of its size).
Result<VolumeLayout> layout_filled(const v1::Volume& volume);

/// What any volume takes when each of its pools has got spare blocks: 256, or twice as many as it
/// has. Errors: invalid (it was resized 100 times, or its write-intent bitmap has no room).
Result<VolumeLayout> layout_with_spare(const v1::Volume& volume);

}  // namespace dnvme::model
