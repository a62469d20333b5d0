// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"
#include "store/store.h"

/// What a node has seen of the store, so that it notices one that was put back from an older
/// backup: such a store has forgotten which members are stale, and must not be believed.
namespace dnvme::store {

struct Witness {
    std::string cluster_uuid;                     ///< empty: nothing was seen yet
    std::int64_t revision = 0;                    ///< see total_revision()
    std::map<std::string, std::uint64_t> epochs;  ///< by uuid, of volumes' fronts and of legs
    /// By key, see RevisionBase::written(). A member that goes stale raises no epoch.
    std::map<std::string, std::int64_t> written{};
    std::uint64_t forgotten_epoch = 0;  ///< the highest of all that were deleted since

    bool operator==(const Witness&) const = default;
};

/// What lists of all records tell, one after the other: of each only what has changed is decoded.
/// Records that cannot be read are left to load().
class Testimony {
  public:
    /// Whether any record has changed since the last list.
    bool hear(const Snapshot& snapshot);
    /// Of the last list.
    [[nodiscard]] const Witness& witness() const { return witness_; }

  private:
    /// By one record.
    struct Told {
        std::int64_t mod_revision = 0;
        std::int64_t written = 0;
        std::string cluster_uuid;
        std::map<std::string, std::uint64_t> epochs;
    };
    static Told told_by(const Entry& entry, std::int64_t written);

    std::map<std::string, Told> told_;  ///< by key
    Witness witness_;
};

/// What one list tells.
Witness witness_of(const Snapshot& snapshot);

/// Whether the store can be what became of what was seen: the same cluster, no lower revision, no
/// lower epoch and no earlier record of what still exists. The last two tell even when so much was
/// written to the old store that its revision has caught up, as daemons do that just say how they
/// are. Pure. Errors: precondition.
Status check_witness(const Witness& seen, const Witness& now);

}  // namespace dnvme::store
