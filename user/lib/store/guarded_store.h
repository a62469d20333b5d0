// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "store/forwarding.h"
#include "store/notes.h"
#include "store/rollback_guard_file.h"

namespace dnvme::store {

/// A store that checks every read of all records (changes_after(), and listings of kRoot) against
/// the rollback guard file. If any record has changed, it updates the file before it returns. These
/// reads can also fail with precondition. An empty @p path disables the guard. Thread-safe, like
/// the underlying store.
class GuardedStore : public ForwardingStore {
  public:
    GuardedStore(std::unique_ptr<Store> store, std::string path)
        : ForwardingStore(*store),
          store_(std::move(store)),
          has_file_(!path.empty()),
          file_(std::move(path)) {}

    Result<Snapshot> list_at_least(const std::string& prefix, std::int64_t revision) override;
    Result<Delta> changes_after(std::uint64_t position, std::int64_t revision) override;

    /// Lists all records without checking or updating the guard. For operations that repair a
    /// store.
    Result<Snapshot> poll();
    /// Returns the contents of the guard file. Errors: those of RollbackGuardFile::read().
    Result<RollbackGuard> seen();
    /// Accepts the current store as valid and resets the guard to it.
    Status believe();

  private:
    Status recall() DNVME_REQUIRES(mutex_);
    Status check_all() DNVME_REQUIRES(mutex_);
    Status check_changes(const Delta& delta) DNVME_REQUIRES(mutex_);
    RollbackGuard patch_for(const Delta& delta, RollbackGuard now) DNVME_REQUIRES(mutex_);
    Status remember(RollbackGuard now) DNVME_REQUIRES(mutex_);

    const std::unique_ptr<Store> store_;
    const bool has_file_;
    Mutex mutex_;
    RollbackGuardFile file_ DNVME_GUARDED_BY(mutex_);
    std::optional<RollbackGuard> seen_ DNVME_GUARDED_BY(mutex_);  ///< cached file contents
    /// The Delta::position up to which the store has passed the check. 0: everything must be
    /// checked.
    std::uint64_t checked_ DNVME_GUARDED_BY(mutex_) = 0;
    // These describe the store at that position.
    RevisionBase base_ DNVME_GUARDED_BY(mutex_);
    std::map<std::string, SharedEntry> leg_sets_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::store
