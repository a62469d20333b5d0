// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "store/backup.h"
#include "sys/backend/backend.h"

/// The copy of the records that each disk holds between its label and its first slice.
///
/// The area has two slots, which get the same content one after the other. A torn write or an
/// unreadable block therefore leaves a valid copy, and deleted keys remain in neither. A slot is
/// little-endian (offset, size, field):
///
///     0    16  magic "dnvme record set"
///     16    4  CRC-32 (as in zlib) of the rest of the header and the payload
///     20    4  length of the payload
///     24    4  length of the payload after decompression
///     28    4  sequence number; the valid slot with the higher one is current
///     32    4  1 if newer records did not fit into the slot, otherwise 0
///     36       payload: a v1::Backup, compressed with zlib
namespace dnvme::recovery {

inline constexpr std::size_t kFirstSlotOffset = sys::RawDisk::kBlockBytes;
inline constexpr std::size_t kSlotBytes = 127 * sys::RawDisk::kBlockBytes;

/// Replaces the copy on @p disk. Errors: no_space (it does not fit; the previous copy is then
/// marked as outdated), and those of the disk.
Status write_copy(sys::RawDisk& disk, const store::Backup& records);
/// Returns the current slot. Errors: not_found (no slot is valid), and those of the disk.
Result<std::string> read_copy(sys::RawDisk& disk);
/// Parses the result of read_copy(). Pure. Errors: invalid.
Result<store::Backup> decode_copy(std::string_view slot);
/// Whether newer records did not fit. Precondition: decode_copy() accepts @p slot.
bool is_outdated(std::string_view slot);

}  // namespace dnvme::recovery
