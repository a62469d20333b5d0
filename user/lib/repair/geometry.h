// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "model/redundancy.h"

/// How dm-raid places the data of an array on its members, in the layouts of plan/layers/raid.
/// Offsets are in bytes. Those in a member count from its start, and include the metadata of md.
/// Pure.
namespace dnvme::repair {

/// Whether this part of a member holds the superblock or the bitmap of md.
bool is_raid_metadata(const model::Shape& shape, std::uint64_t offset);

/// The offset on the array of the data that @p member has at @p offset. Not set for parity and for
/// the metadata of md.
std::optional<std::uint64_t> array_offset(const model::Shape& shape, std::size_t member,
                                          std::uint64_t offset);
/// The offset of the data at @p array_offset in the members that hold it.
std::uint64_t member_offset(const model::Shape& shape, std::uint64_t array_offset);

/// The members that have the same data as @p member at @p offset, including itself. The metadata of
/// md is nearly the same on all members.
std::vector<std::size_t> copies_of(const model::Shape& shape, std::size_t member,
                                   std::uint64_t offset);

/// A weight for each member. The weighted sum of their blocks is zero, in GF(2^8).
using Equation = std::vector<std::uint8_t>;
/// The equation of P and, for raid6, that of Q. Precondition: the level has parity.
std::vector<Equation> parity_equations(const model::Shape& shape, std::uint64_t offset);

}  // namespace dnvme::repair
