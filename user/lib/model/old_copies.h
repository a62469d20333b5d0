// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"

/// Recovery of a volume from stale copies after all in-sync members are lost. Pure.
namespace dnvme::model {

/// A stale member that was promoted to in-sync. Holds its state before the promotion.
struct OldCopy {
    int leg = 0;
    v1::LogicalDisk member;
};

/// For all data without an in-sync copy on @p disks (uuids), promotes the copy on these disks that
/// was in-sync most recently, and marks the missing in-sync members stale. Later writes are lost
/// permanently, even if those members return. Errors: precondition (the volume uses parity or has
/// no redundancy; some data has no complete copy on @p disks; nothing is missing).
Result<std::vector<OldCopy>> take_old_copies(v1::Volume& volume, const std::set<std::string>& disks,
                                             std::int64_t now_unix_s);

}  // namespace dnvme::model
