// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <SQLiteCpp/Database.h>

#include "base/result.h"

/// Checks for opening the store's file: format, integrity and exclusive access.
namespace dnvme::store {

/// Checks the file header without opening the database, so that a foreign file is not modified. A
/// missing or empty file passes. Errors: precondition.
Status check_is_ours(const std::string& path);

/// Locks the database for this process until it is closed. Errors: precondition (already locked).
Status lock(SQLite::Database& database);

/// Checks an existing file, or creates the tables in a new one. Errors: internal (damaged),
/// precondition (newer version).
Status check_or_create(SQLite::Database& database);

}  // namespace dnvme::store
