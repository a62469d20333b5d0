// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "runtime/config.h"
#include "store/etcd.h"
#include "store/guarded_store.h"

namespace dnvme::daemon {

/// Errors: invalid (the password file is unreadable).
Result<store::EtcdOptions> etcd_options_of(const Config& config);

/// Opens the configured store. Adds a rollback guard (store/rollback_guard.h) unless the store is
/// in memory.
///
/// An unreachable etcd is not an error, because the agent retries. A store that has lost its
/// cluster record also opens, but listing it fails until it is restored.
///
/// Errors: those of open_sqlite() and open_etcd(), invalid (password file), precondition (the store
/// was rolled back to an older backup, or was migrated).
Result<std::unique_ptr<store::GuardedStore>> open_store(const Config& config);

/// Opens the configured store without checking its content, and without a rollback guard.
Result<std::unique_ptr<store::Store>> open_bare_store(const Config& config);

/// The path of the rollback guard file for @p store. Empty for an in-memory store.
std::string rollback_guard_path(const StoreConfig& store);

}  // namespace dnvme::daemon
