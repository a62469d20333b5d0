// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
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
    struct Entry {
        std::uint64_t key = 0;    ///< block of the thin volume, or of the metadata device
        std::uint64_t block = 0;  ///< block of the data device, or of the metadata device
    };
    std::vector<Entry> entries;         ///< sorted by key
    std::optional<std::uint64_t> next;  ///< the key to continue with; not set at the end
    bool damaged = false;               ///< the keys before `next` could not be looked up
};

/// Returns the metadata blocks in use, starting at block @p from. Errors: those of @p read.
Result<Allocations> used_metadata(const ReadMetadata& read, std::uint64_t from);
/// Returns the mapped blocks of the thin volume, starting at block @p from. Errors: those of @p
/// read.
Result<Allocations> mapped_data(const ReadMetadata& read, std::uint64_t from);

}  // namespace dnvme::scrub
