// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "csi/mounts.h"

/// Examines block devices, and creates and grows ext4 and XFS on them. Errors: internal, and
/// precondition if a program is missing.
namespace dnvme::csi {

/// Returns the signature on a device, such as "ext4" or "gpt". Empty if there is none. An XFS whose
/// creation was interrupted is called "incomplete xfs".
Result<std::string> contents_of(const std::string& device);
inline constexpr auto kIncompleteXfs = "incomplete xfs";

/// Whether a device contains only zeroes. Reads its first and last MiB, or with @p thorough
/// everything up to the first other byte.
Result<bool> is_blank(const std::string& device, bool thorough);

/// Overwrites whatever the device contains.
Status make_file_system(const std::string& device, const std::string& type);
/// Replays the journal and repairs what is safe to repair. XFS does that when it is mounted.
Status check_file_system(const std::string& device, const std::string& type);
/// Grows a mounted file system to the size of @p device, unless it has that size.
Status grow_file_system(const std::string& device, const Mount& mount);

Result<std::uint64_t> device_bytes(const std::string& device);
Status set_read_only(const std::string& device, bool on);

}  // namespace dnvme::csi
