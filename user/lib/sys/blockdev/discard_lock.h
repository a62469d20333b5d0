// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "base/fd.h"
#include "base/result.h"

/// Keeps a discard of free space from erasing the data of a member that gets this space later. The
/// locks are on files, so they also cover the stuck thread of a daemon that has died. Ranges are in
/// bytes. Thread-safe.
namespace dnvme::sys {

/// Locks a range of a disk until the result is closed.
Result<Fd> lock_for_discard(const std::string& disk_uuid, std::uint64_t offset,
                            std::uint64_t length);

/// Waits up to five seconds until no part of the range is locked. Errors: unavailable.
Status wait_for_discards(const std::string& disk_uuid, std::uint64_t offset, std::uint64_t length);

}  // namespace dnvme::sys
