// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

/// Finds the allocated blocks of a running thin pool by reading its on-disk metadata. The result
/// may be slightly out of date; Documentation/internals/scrub.md explains why that is sufficient.
namespace dnvme::scrub {

/// The size of a metadata block of dm-thin, and the unit in which members are compared.
inline constexpr std::size_t kBlock = 4096;

/// The CRC-32C that dm-thin stores in the first word of @p block, before it applies a salt.
std::uint32_t metadata_crc(std::string_view block);
/// Whether @p block has a correct checksum and belongs at block @p number of the metadata device.
bool is_valid_metadata(std::string_view block, std::uint64_t number);

/// Returns a valid copy of a metadata block, or an empty string if there is none.
using ReadMetadata = std::function<Result<std::string>(std::uint64_t number)>;

/// The allocations that one metadata block describes.
struct Allocations {
    std::vector<std::uint64_t> blocks;  ///< sorted
    std::optional<std::uint64_t> next;  ///< the block to continue with; not set at the end
    bool damaged = false;               ///< the blocks before `next` could not be looked up
};

/// Returns the metadata blocks in use, starting at block @p from. Errors: those of @p read.
Result<Allocations> used_metadata(const ReadMetadata& read, std::uint64_t from);
/// Returns the data blocks in use by any thin device, starting at block @p from. They include
/// blocks that were allocated but never written; see unmapped_data(). Errors: those of @p read.
Result<Allocations> used_data(const ReadMetadata& read, std::uint64_t from);

/// Returns those of the data @p blocks that no thin device maps, or none if a mapping tree is
/// damaged. This may read all mapping trees. Errors: those of @p read.
Result<std::set<std::uint64_t>> unmapped_data(const ReadMetadata& read,
                                              std::set<std::uint64_t> blocks);

/// A block of a thin device, and the data block that it maps to.
struct Mapping {
    std::uint32_t thin_id = 0;
    std::uint64_t thin_block = 0;
    std::uint64_t data_block = 0;

    bool operator==(const Mapping&) const = default;
};

/// Returns all mappings to the data @p blocks. This reads all mapping trees. Errors: those of
/// @p read, unavailable (a tree is damaged, or keeps changing).
Result<std::vector<Mapping>> mappings_to(const ReadMetadata& read,
                                         const std::set<std::uint64_t>& blocks);

}  // namespace dnvme::scrub
