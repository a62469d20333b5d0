// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "ledger.h"
#include "operations/edit.h"
#include "sim/sim.h"

namespace dnvme::lives {

/// Tracks which host writes each thin device contains, and checks snapshots and clones against
/// that. Writes are numbered in the order in which they are issued, one at a time. Violations:
/// - S1: a copy lacks a write that was acknowledged before it was requested.
/// - S2: a copy lacks a write that was acknowledged before another one in its group was issued.
/// - S3: a copy has data from elsewhere, or a snapshot has changed.
/// - S4: the thin devices in a pool differ from the records.
/// - S5: a flattened volume lacks an acknowledged write.
class ThinLedger {
  public:
    /// The uuid of a leg, and a thin id in its pool.
    using Thin = std::pair<std::string, std::uint32_t>;

    ThinLedger(Ledger& ledger, const sys::Simulator::Thins& pools)
        : ledger_(ledger), pools_(pools) {}

    /// Starts the next write. The following two calls refer to it.
    void issue() { issued_++; }
    void land(const Thin& thin) { contents_[thin].insert(issued_); }
    void acknowledge() { acknowledged_.insert(issued_); }
    void copy(const Thin& origin, const Thin& thin) {
        initial_[thin] = contents_[thin] = contents_[origin];
    }
    /// The pass of a copy device has ended. In this model, each leg gets every write.
    void flatten(const Thin& source, const Thin& destination) {
        contents_[destination].merge(Writes(contents_[source]));
    }
    /// Notes the copies that a request is about to record.
    void expect(const model::Cluster& cluster, const std::vector<daemon::Edit>& edits);

    /// Checks all snapshots and clones that are usable according to @p cluster.
    void check(const model::Cluster& cluster);
    /// Also checks that nothing is in progress, and that every thin device has a record.
    void check_at_rest(const model::Cluster& cluster);

    /// Returns the writes in each leg of a volume or a snapshot.
    using Writes = std::set<std::uint64_t>;
    std::vector<Writes> contents_of(const model::Cluster& cluster, const std::string& name);

  private:
    struct Request {
        Thin origin;
        std::uint64_t issued = 0;  ///< the last write before the request
        std::string group;         ///< empty if the origin is a snapshot
    };

    void expect(const model::Cluster& cluster, const v1::Snapshot& snapshot);
    void check_copy(const std::string& name, const std::string& owner, const Thin& thin);
    void check_flattened(const model::Cluster& cluster);
    std::uint64_t last_write_in(const std::string& group);
    [[nodiscard]] std::set<std::uint32_t> ids_in(const std::string& leg) const;

    Ledger& ledger_;
    const sys::Simulator::Thins& pools_;
    std::uint64_t issued_ = 0;
    Writes acknowledged_;
    std::map<Thin, Writes> contents_;
    std::map<std::string, Thin> sources_;  ///< of flattened volumes, by their uuid
    std::map<Thin, Writes> initial_;       ///< of copies, when they were created
    /// By the uuid of the snapshot or volume record too: a refused request does not use up its ids.
    std::map<std::pair<std::string, Thin>, Request> requests_;
};

}  // namespace dnvme::lives
