// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <SQLiteCpp/Database.h>

#include "store/store.h"

namespace dnvme::store {

/// Revisioned keys in an SQLite database that has passed the checks in sqlite_file.h. Methods throw
/// SQLite::Exception and roll back partial changes. Not thread-safe.
class SqliteEntries {
  public:
    explicit SqliteEntries(SQLite::Database database) : database_(std::move(database)) {}

    struct Written {
        std::int64_t revision = 0;
        std::vector<Event> events;  ///< empty: nothing changed, including the revision
    };

    std::int64_t revision();
    Snapshot read(const std::string& prefix);
    /// Errors: conflict.
    Result<Written> write(const std::vector<Compare>& compares, const std::vector<Write>& writes);
    /// Returns the writes that delete the keys of @p lease, or of all leases if it is nullopt.
    std::vector<Write> end_of(std::optional<LeaseId> lease);

  private:
    void fill_cache(std::int64_t revision);
    void update_cache(const std::vector<Write>& writes, std::int64_t revision);
    Status check(const std::vector<Compare>& compares);
    std::optional<Event> apply(const Write& write, std::int64_t revision);
    bool put(const Write& write, std::int64_t revision);
    bool erase(const std::string& key);

    SQLite::Database database_;
    /// All entries at cached_revision_, by key. A query costs several times as much as a copy.
    std::map<std::string, Entry> cache_;
    std::optional<std::int64_t> cached_revision_;
};

}  // namespace dnvme::store
