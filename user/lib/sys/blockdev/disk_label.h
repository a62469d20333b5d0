// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "base/result.h"

/// The on-disk label that identifies a dnvme disk. Pure.
///
/// It occupies 4 KiB at offset 0 of the disk and is little-endian (offset, size, field):
///
///     0    16  magic "dnvme disk label"
///     16    4  version; a reader rejects a version higher than its own
///     20    4  length of the payload
///     24    4  CRC-32 (as in zlib) of the whole 4 KiB, computed with this field zero
///     28    4  zero
///     32       payload; version 1:
///        +0   36  disk uuid, text
///        +36  36  cluster uuid, text
///        +72   8  size of the disk in bytes when it was labelled
///
/// All bytes after the payload are zero. A later format may append to the payload without a new
/// version only if older readers can safely ignore the addition.
namespace dnvme::sys {

inline constexpr std::size_t kLabelBytes = 4096;

struct DiskLabel {
    std::string disk_uuid;
    std::string cluster_uuid;
    std::uint64_t size_bytes = 0;

    bool operator==(const DiskLabel&) const = default;
};

using LabelBlock = std::array<std::uint8_t, kLabelBytes>;

/// Errors: invalid (a uuid does not have 36 characters).
Result<LabelBlock> encode_label(const DiskLabel& label);

/// Returns nullopt if @p block has no dnvme label. Errors: precondition (the label has a newer
/// version), internal (the label is damaged).
Result<std::optional<DiskLabel>> decode_label(std::span<const std::uint8_t> block);

}  // namespace dnvme::sys
