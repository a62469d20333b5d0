// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/backup.pb.h"
#include "store/backup.h"

/// Rebuilds the records of a cluster from its disks. See Documentation/internals/recovery.md. Pure.
namespace dnvme::recovery {

struct Recovery {
    v1::RecoveryReport report;
    /// For store::plan_restore(). Its revision is above all that the lost store had reached. It
    /// holds the best guess for whatever the report lists as undecided.
    store::Backup backup;
};

/// @p cluster_uuid selects the scans of one cluster; it may be empty if there is only one. Errors:
/// not_found (no scan has a valid copy), invalid (several clusters), precondition (the records
/// contradict each other).
Result<Recovery> recover(const std::vector<v1::DiskScan>& scans, const std::string& cluster_uuid);

}  // namespace dnvme::recovery
