// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.h"
#include "store/backup.h"
#include "store/batches.h"
#include "store/rollback_guard.h"
#include "store/store.h"

/// Plans the restore of records that a store has lost. An existing record is newer than any backup
/// and is never replaced. Pure.
namespace dnvme::store {

/// The plan of a restore.
struct Restoration {
    std::vector<Step> steps;           ///< the write that makes the store valid is last
    std::vector<std::string> actions;  ///< one sentence per record
    std::size_t added = 0;
    std::size_t kept = 0;
};

/// What the local node knows about the store.
struct Known {
    Snapshot now;  ///< unchecked listing of all records
    RollbackGuard seen;
    /// The revision of the newest copy of the backup's cluster on the local disks; 0: none. A
    /// restore overwrites these copies.
    std::int64_t on_disks = 0;
};

struct RestoreOptions {
    bool force = false;
    /// The backup was assembled from the disks. It is treated as out of date, whatever this node
    /// has seen. The store must be empty.
    bool is_from_disks = false;
    Limits limits = kEtcdLimits;  ///< transaction limits of the target store
};

/// Plans a restore. An empty store gets the whole backup. With force, a non-empty store gets the
/// missing records. Write the steps with write_steps(). If they need several transactions, an
/// interrupted restore leaves a store that load() rejects, and a repeated restore resumes.
///
/// A backup may be out of date if this node has seen a later revision or has no rollback guard. Its
/// owners and formatted flags are then unreliable. Restored records therefore get epochs above all
/// that were seen, which fences previous owners (invariant 3). No restored leg is left unformatted,
/// because that would wipe it.
///
/// Errors: precondition (without force: the store has records, or this node has seen newer records;
/// the backup is from another cluster; the store was rolled back; an existing record conflicts).
/// The message says which.
Result<Restoration> plan_restore(const Known& known, const Backup& backup,
                                 const RestoreOptions& options);

}  // namespace dnvme::store
