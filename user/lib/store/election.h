// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "store/store.h"

namespace dnvme::store {

struct Leader {
    std::string name;       ///< name that it campaigned with
    std::int64_t term = 0;  ///< revision of its election; increases with every election
};

/// Leader election on one key. The first candidate to write the key, bound to its lease, leads
/// until it resigns or the lease expires. A replaced leader that has not noticed yet is harmless if
/// its transactions include proof(). Not thread-safe.
class Election {
  public:
    /// The caller renews and revokes @p lease. @p store must outlive this object.
    Election(Store& store, std::string key, std::string name, LeaseId lease)
        : store_(store), key_(std::move(key)), name_(std::move(name)), lease_(lease) {}

    /// Waits at most @p timeout to be elected. Returns true immediately if already the leader.
    /// Returns false if another candidate was leading when last seen; the next call resumes from
    /// there. Errors: not_found (the lease has expired), those of Store. Call again after an error,
    /// which also detects an election that was won unnoticed.
    Result<bool> campaign(std::chrono::milliseconds timeout);
    /// Returns the current leader, if any.
    Result<std::optional<Leader>> leader();
    /// Gives up leadership. Succeeds if this candidate is not the leader.
    Status resign();
    /// Returns the comparison that every transaction of the leader must include. Valid only after
    /// the election.
    [[nodiscard]] Compare proof() const { return {.key = key_, .mod_revision = term_}; }

  private:
    Result<std::optional<Entry>> find(std::int64_t& revision);
    Result<bool> try_once(std::int64_t& revision);

    Store& store_;
    const std::string key_;
    const std::string name_;
    const LeaseId lease_;
    std::int64_t term_ = 0;
    std::unique_ptr<Watch> watch_;                   ///< open since another leader was observed
    std::chrono::steady_clock::time_point seen_at_;  ///< time of that observation
};

}  // namespace dnvme::store
