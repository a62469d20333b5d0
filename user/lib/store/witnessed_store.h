// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "store/forwarding.h"
#include "store/witness_file.h"

namespace dnvme::store {

/// A store whose every list of all records (prefix kRoot) is checked against the witness in a file,
/// and recorded there before it is handed out, if any record has changed. Errors of list(): also
/// precondition. Without a file (an empty @p path) nothing is remembered and nothing checked.
/// Thread-safe, as the store below.
class WitnessedStore : public ForwardingStore {
  public:
    WitnessedStore(std::unique_ptr<Store> store, std::string path)
        : ForwardingStore(*store),
          store_(std::move(store)),
          has_file_(!path.empty()),
          file_(std::move(path)) {}

    Result<Snapshot> list_at_least(const std::string& prefix, std::int64_t revision) override;

    /// All records as they are, neither checked nor recorded: for what puts a store right.
    Result<Snapshot> look();
    /// What the file says. Errors: those of WitnessFile::read().
    Result<Witness> seen();
    /// Takes the store as it is now for the right one, whatever was seen before.
    Status believe();

  private:
    Status recall() DNVME_REQUIRES(mutex_);
    Status testify(const Snapshot& snapshot) DNVME_REQUIRES(mutex_);
    Status remember(Witness now) DNVME_REQUIRES(mutex_);

    const std::unique_ptr<Store> store_;
    const bool has_file_;
    Mutex mutex_;
    WitnessFile file_ DNVME_GUARDED_BY(mutex_);
    std::optional<Witness> seen_ DNVME_GUARDED_BY(mutex_);  ///< what the file says, once read
    Testimony testimony_ DNVME_GUARDED_BY(mutex_);
    bool fits_ DNVME_GUARDED_BY(mutex_) = false;  ///< the last one, with what was seen
};

}  // namespace dnvme::store
