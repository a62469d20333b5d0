// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/api.pb.h"
#include "runtime/config.h"
#include "store/batches.h"
#include "store/guarded_store.h"
#include "store/restore.h"

namespace dnvme::daemon {

/// A backup as the API transfers it.
struct BackupFile {
    v1::BackupHeader header;
    std::string bytes;
};

/// Operations on the whole store: show, backup, restore, recovery and migration. State thread only.
class Archive {
  public:
    /// @p store must be the store that @p config names, and must outlive this object.
    Archive(store::GuardedStore& store, const Config& config) : store_(store), config_(config) {}

    /// Any thread.
    Result<v1::ClusterView> show();
    Result<BackupFile> back_up();
    /// Restores the backup whose content is @p file. @p scans are those of the local disks.
    /// Errors: those of decode_backup(), plan_restore() and Store.
    Result<v1::RestoreResult> restore(std::string_view file, const v1::RestoreOptions& options,
                                      const std::vector<v1::DiskScan>& scans = {});
    /// Fills an empty store from @p scans. Errors: precondition (something is undecided), and those
    /// of recovery::recover(), plan_restore() and Store.
    Result<v1::RecoveryReport> recover(const std::vector<v1::DiskScan>& scans,
                                       const v1::RecoverOptions& options);
    /// Migrates the store from SQLite to etcd. Afterwards this daemon refuses all requests until it
    /// is restarted with the new configuration.
    /// Errors: invalid (bad configuration), precondition (the store is not SQLite, or the target
    /// holds other records), and those of Store.
    Result<v1::MigrateResult> migrate(const v1::MigrateStoreRequest& request);
    /// The same, to the store that @p target names.
    Result<v1::MigrateResult> migrate_to(const Config& target, bool dry_run);

  private:
    Result<store::Restoration> put_back(const store::Backup& backup, store::RestoreOptions options,
                                        bool dry_run, std::int64_t on_disks = 0);

    store::GuardedStore& store_;
    const Config config_;
};

/// The present time, as in v1::BackupHeader::taken_at.
std::string backup_time();

/// Describes a store for messages, by its file or its etcd endpoints.
std::string name_of(const StoreConfig& store);

}  // namespace dnvme::daemon
