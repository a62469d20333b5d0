// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "base/result.h"
#include "model/cluster.h"
#include "store/restore.h"

/// Checks for conflicts that prevent a restore. Pure.
namespace dnvme::store {

/// Checks that the backup is from the cluster of this node and, if @p live, of its store. Errors:
/// precondition.
Status check_cluster(const Known& known, const Backup& backup, bool live);

/// Whether the cluster has this object under any name. It may have been renamed since the backup.
bool is_there(const model::Cluster& cluster, const v1::Record& record);

/// Checks that a missing object can be restored: no other object uses its name, disks, slices, TCP
/// ports or NQN. Errors: precondition.
Status check_fits(const model::Cluster& cluster, const v1::Record& record);
Status check_fits(const model::Cluster& cluster, const v1::Volume& volume);

}  // namespace dnvme::store
