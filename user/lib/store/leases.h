// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include "store/store.h"

namespace dnvme::store {

/// Tracks the lease expiry of an embedded store. The caller passes in the time; there is no thread
/// or timer. Not thread-safe.
class Leases {
  public:
    using Time = std::chrono::steady_clock::time_point;

    Leases();
    LeaseId grant(std::chrono::seconds ttl, Time now);
    /// Renews a lease. Returns false if it does not exist.
    bool keep_alive(LeaseId lease, Time now);
    void end(LeaseId lease) { leases_.erase(lease); }
    [[nodiscard]] bool exists(LeaseId lease) const { return leases_.contains(lease); }
    /// Returns the expired leases, which the caller should end.
    [[nodiscard]] std::vector<LeaseId> run_out(Time now) const;
    /// Returns the time of the next expiry, or @p latest if that is earlier.
    [[nodiscard]] Time next(Time latest) const;

  private:
    struct Lease {
        std::chrono::seconds ttl;
        Time until;
    };
    LeaseId last_;
    std::map<LeaseId, Lease> leases_;
};

}  // namespace dnvme::store
