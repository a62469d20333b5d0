// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

/// The cluster store: a revisioned key-value interface modelled on etcd. store/records.h defines
/// the values, and store/election.h builds leader election on top of it.
namespace dnvme::store {

/// Identifies a lease within one store. kNoLease means no lease.
using LeaseId = std::int64_t;
inline constexpr LeaseId kNoLease = 0;

/// Selects the store's current revision at the time of the call.
inline constexpr std::int64_t kNewest = std::numeric_limits<std::int64_t>::max();

struct Entry {
    std::string key;
    std::string value;
    std::int64_t mod_revision = 0;  ///< store revision of the last write
    LeaseId lease = kNoLease;       ///< the key is deleted when this lease ends
};

/// A transaction condition: the key was last written at this revision. 0: the key must not exist.
struct Compare {
    std::string key;
    std::int64_t mod_revision = 0;
    /// The condition is instead that no existing key with the prefix `key` was written after that
    /// revision.
    bool is_upper_bound = false;
};

/// One write of a transaction. A write without a value deletes the key. Each write replaces the
/// key's lease binding.
struct Write {
    std::string key;
    std::optional<std::string> value;
    LeaseId lease = kNoLease;
};

struct Snapshot {
    std::int64_t revision = 0;
    std::vector<Entry> entries;  ///< sorted by key
};

using SharedEntry = std::shared_ptr<const Entry>;

/// The difference between two states of the keys under "/dnvme/".
struct Delta {
    std::int64_t revision = 0;
    std::uint64_t position = 0;  ///< identifies the later state within one Store; increases
    bool is_complete = false;    ///< `entries` has all keys, so every other key was deleted
    std::map<std::string, SharedEntry> entries{};  ///< by key; null: deleted
};

/// A write to a key, or its deletion if there is no value.
struct Event {
    std::string key;
    std::optional<std::string> value;
    std::int64_t mod_revision = 0;  ///< revision of the write or deletion
};

struct Changes {
    /// All changes up to this revision have been delivered. A new watch resumes at revision + 1.
    std::int64_t revision = 0;
    std::vector<Event> events;  ///< whole revisions, oldest first
};

/// Delivers every change under a prefix exactly once, starting at a given revision. It survives
/// lost connections. Not thread-safe. It must not outlive its store.
class Watch {
  public:
    virtual ~Watch() = default;
    /// Waits at most @p timeout for changes. A result without events means that there were none.
    /// Errors:
    /// - compacted: the required history is permanently gone. List again and watch from there.
    /// - unavailable: not connected when @p timeout ended. Nothing is lost; call again.
    /// - precondition: permission denied.
    /// - internal.
    virtual Result<Changes> next(std::chrono::milliseconds timeout) = 0;
};

class Catalog;

/// Thread-safe. Every method may fail with unavailable, which means that the store is unreachable
/// and nothing was changed. The call can be retried.
class Store {
  public:
    virtual ~Store() = default;
    /// Returns all entries whose key starts with @p prefix, at a single revision that includes all
    /// writes acknowledged before the call.
    Result<Snapshot> list(const std::string& prefix) { return list_at_least(prefix, kNewest); }
    /// Like list(), but at @p revision or later, for a caller that knows this revision exists. The
    /// result need not be the newest; it may come from changes that a watch of this object has
    /// delivered.
    virtual Result<Snapshot> list_at_least(const std::string& prefix, std::int64_t revision) = 0;
    /// Returns the changes since the Delta::position of an earlier call, or all entries if @p
    /// position is 0. The cost depends on the number of changes. @p revision is as for
    /// list_at_least().
    virtual Result<Delta> changes_after(std::uint64_t position, std::int64_t revision) = 0;
    /// The index that load() keeps between calls, or null. See store/catalog.h.
    virtual Catalog* catalog() { return nullptr; }
    /// Applies all writes atomically and durably, and returns the new revision. The revision may
    /// stay the same if the writes have no effect. Errors:
    /// - conflict: a comparison failed. Read again and retry.
    /// - not_found: a lease does not exist.
    /// - invalid: a key is written twice, or a record is too large.
    /// - unknown: the connection was lost and the outcome could not be determined. The transaction
    ///   may take effect until the next transaction of this object succeeds, but not later. Read
    ///   again.
    /// - no_space, internal.
    virtual Result<std::int64_t> transact(const std::vector<Compare>& compares,
                                          const std::vector<Write>& writes) = 0;
    /// Watches the changes under @p prefix at @p from_revision or later. To continue after a
    /// list(), pass its revision + 1. Never blocks; Watch::next() reports all errors.
    virtual std::unique_ptr<Watch> watch(const std::string& prefix, std::int64_t from_revision) = 0;
    /// Discards the history before @p revision. Watches that still need it fail with compacted.
    /// Succeeds if it is already discarded. Errors: invalid (the revision is in the future).
    virtual Status compact(std::int64_t revision) = 0;

    /// Creates a lease that expires @p ttl after it was last granted or renewed. @p ttl is at least
    /// one second, and the store may grant more. Errors: invalid, no_space.
    virtual Result<LeaseId> grant(std::chrono::seconds ttl) = 0;
    /// Renews a lease. Errors: not_found (the lease has expired).
    virtual Status keep_alive(LeaseId lease) = 0;
    /// Ends a lease and deletes its keys in one revision. Succeeds if the lease has already
    /// expired.
    virtual Status revoke(LeaseId lease) = 0;
};

/// Opens or creates the embedded store of a single node: an SQLite file in WAL mode with
/// synchronous=FULL. The @p path ":memory:" is for --sim and tests. History and leases exist only
/// while this process has the store open. Errors: precondition (a foreign file, a newer schema, or
/// locked by another daemon; the message says which and what to do), internal (damaged).
Result<std::unique_ptr<Store>> open_sqlite(const std::string& path);

}  // namespace dnvme::store
