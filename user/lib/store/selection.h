// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "store/records.h"

namespace dnvme::store {

/// A node status from which the parts about single volumes can be taken quickly. Immutable.
class IndexedStatus {
  public:
    explicit IndexedStatus(const Entry& entry);

    /// The status without the fields that list volumes or controllers.
    [[nodiscard]] const v1::NodeStatus& summary() const { return summary_; }
    /// Adds the parts about @p volumes to a copy of summary().
    void add_volumes(const std::vector<const v1::Volume*>& volumes, v1::NodeStatus& status) const;
    /// The uuids of the volumes whose health or problem is not as in @p before, which may be null.
    [[nodiscard]] std::vector<std::string> changed_since(const IndexedStatus* before) const;

  private:
    /// Maps a uuid to an index in a repeated field of details_.
    using Positions = absl::flat_hash_map<std::string_view, int>;

    v1::NodeStatus summary_;
    v1::NodeStatus details_;
    Positions volumes_;
    Positions connected_;
    Positions controllers_;
};

/// The part of a store from which a Loaded is decoded. It shares its data with the RecordIndex.
struct Selection {
    std::int64_t revision = 0;
    std::vector<SharedEntry> entries;  ///< records, offline markers and the leader
    std::vector<std::shared_ptr<const IndexedStatus>> statuses;
    std::shared_ptr<const model::Omitted> omitted;
};

/// Errors: those of decode_all().
Result<Loaded> decode(const Selection& selection);
/// Replaces the statuses of the online nodes in @p loaded by those of @p selection, with the parts
/// about the volumes in @p loaded.
void fill_statuses(const Selection& selection, Loaded& loaded);

}  // namespace dnvme::store
