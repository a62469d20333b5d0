// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "store/store.h"

/// Prevents writes to a store whose records have been migrated to another store.
namespace dnvme::store {

/// Wraps @p store so that listings of all records (prefix kRoot) and all transactions fail after a
/// migration. Errors: precondition (names the new store); a transaction first fails with conflict.
std::unique_ptr<Store> with_moved_check(std::unique_ptr<Store> store);

/// Whether @p error says that the store has moved. The code that moved it reports that itself.
bool is_moved(const Error& error);

/// Permanently marks the store as migrated to @p where. Errors: conflict (the store was written
/// after @p copied was listed; copy again), those of Store.
Status mark_moved(Store& store, const Snapshot& copied, const std::string& where);

}  // namespace dnvme::store
