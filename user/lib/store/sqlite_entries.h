// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <SQLiteCpp/Database.h>

#include "store/mirror.h"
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
    /// All entries. A query would cost several times as much as a copy from there.
    const Mirror& mirror();
    /// Errors: conflict.
    Result<Written> write(const std::vector<Compare>& compares, const std::vector<Write>& writes);
    /// Returns the writes that delete the keys of @p lease, or of all leases if it is nullopt.
    std::vector<Write> end_of(std::optional<LeaseId> lease);

  private:
    void update_mirror(const std::vector<Write>& writes, std::int64_t revision);
    std::int64_t newest_under(const std::string& prefix);
    Status check(const std::vector<Compare>& compares);
    std::optional<Event> apply(const Write& write, std::int64_t revision);
    bool put(const Write& write, std::int64_t revision);
    bool erase(const std::string& key);

    SQLite::Database database_;
    Mirror mirror_;
    bool is_mirrored_ = false;
};

}  // namespace dnvme::store
