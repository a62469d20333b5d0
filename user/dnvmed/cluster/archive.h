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

namespace dnvme::daemon {

/// A backup as the API transfers it.
struct BackupFile {
    v1::BackupHeader header;
    std::string bytes;
};

/// Operations on the whole store: show, backup, restore and migration. State thread only.
class Archive {
  public:
    /// @p store must be the store that @p config names, and must outlive this object.
    Archive(store::GuardedStore& store, const Config& config) : store_(store), config_(config) {}

    /// Any thread.
    Result<v1::ClusterView> show();
    Result<BackupFile> back_up();
    /// Restores the backup whose content is @p file.
    /// Errors: those of decode_backup(), plan_restore() and Store.
    Result<v1::RestoreResult> restore(std::string_view file, const v1::RestoreOptions& options);
    /// Migrates the store from SQLite to etcd. Afterwards this daemon refuses all requests until it
    /// is restarted with the new configuration.
    /// Errors: invalid (bad configuration), precondition (the store is not SQLite, or the target
    /// holds other records), and those of Store.
    Result<v1::MigrateResult> migrate(const v1::MigrateStoreRequest& request);
    /// The same, to the store that @p target names.
    Result<v1::MigrateResult> migrate_to(const Config& target, bool dry_run);

  private:
    Status put_back(const std::vector<store::Step>& steps);

    store::GuardedStore& store_;
    const Config config_;
};

/// Describes a store for messages, by its file or its etcd endpoints.
std::string name_of(const StoreConfig& store);

}  // namespace dnvme::daemon
