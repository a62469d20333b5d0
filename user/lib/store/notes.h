// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "store/store.h"

/// What a store keeps about itself, beside the records: keys below "/dnvme/.", which load() skips
/// and no backup has. Pure.
namespace dnvme::store {

/// Added to the store's revision, so that a node which has seen more of an earlier store of this
/// cluster can tell: etcd gives every store revisions from 1 on.
inline constexpr const char* kRevisionBaseKey = "/dnvme/.revision_base";
/// Where the records have gone; this store takes no more writes.
inline constexpr const char* kMovedKey = "/dnvme/.moved";
/// Written with whatever gives a volume a part of a disk, a TCP port or a host, or takes a disk, a
/// node or a host away: of two such changes that were worked out at the same time only one can be
/// made.
inline constexpr const char* kPlacesKey = "/dnvme/.places";
/// Records are arriving from the store of the cluster named here, and are not all there yet.
inline constexpr const char* kIncomingKey = "/dnvme/.incoming";

bool is_note(const std::string& key);
/// Neither a note, nor what daemons say, nor anything that vanishes with a lease.
bool is_lasting_record(const Entry& entry);

/// Null if it is not there.
const Entry* find_entry(const Snapshot& snapshot, const std::string& key);
/// As a Compare wants it: 0 if it is not there.
std::int64_t revision_in(const Snapshot& snapshot, const std::string& key);

/// What kRevisionBaseKey says in a list of all records.
class RevisionBase {
  public:
    explicit RevisionBase(const Snapshot& snapshot);

    [[nodiscard]] std::int64_t base() const { return base_; }
    /// When @p entry was written, counted as total_revision(). What a move or a restore has brought
    /// is no newer than the store that it came from.
    [[nodiscard]] std::int64_t written(const Entry& entry) const {
        return base_ + (entry.mod_revision <= since_ ? 0 : entry.mod_revision);
    }

  private:
    std::int64_t base_ = 0;
    std::int64_t since_ = 0;
};

/// The store's revision, counted on over every move and restore.
std::int64_t total_revision(const Snapshot& snapshot);

/// What a backup or a copy takes: what is_lasting_record(). The cluster's
/// record comes last, so that a copy that was interrupted is refused by load(). Errors:
/// precondition (there is no cluster's record).
Result<std::vector<Entry>> records_of(const Snapshot& snapshot);

}  // namespace dnvme::store
