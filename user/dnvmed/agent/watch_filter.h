// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "store/records.h"

/// Decides which changes in the store affect a node. Pure.
namespace dnvme::daemon {

/// How a change of records affects a node, in ascending order.
enum class Relevance {
    none,   ///< the node has no part in the changed volumes
    note,   ///< the node has a part, but only the node with the legs acts on the change
    part,   ///< the node may have to build devices for remote controllers, which wait for it
    change  ///< like `part`, and the node may have a controller whose status it must report
};

/// The highest relevance of the records that were written between @p before and @p now. A record
/// that this node wrote last, at a revision in @p own, counts at most as `note`. Other nodes wait
/// for such a record only in the rare case that one of them wrote it just before.
Relevance relevance_of(const std::string& node, const store::Loaded& before,
                       const store::Loaded& now, const std::set<std::int64_t>& own = {});

/// Whether relevance_of() could be more than `none` for an update of the catalog. @p before and @p
/// now have only the changed records and those that are related to them.
bool may_concern(const std::string& node, const store::Loaded& before, const store::Loaded& now);

/// Whether @p node takes part in a switchover that was decided within the last few seconds, so that
/// hosts are waiting. Other work should be deferred, because it loads this node, the store and all
/// watchers. A wrong clock only makes the switchover slower.
bool is_in_owner_change(const std::string& node, const model::Cluster& cluster,
                        std::int64_t now_unix_ms);

}  // namespace dnvme::daemon
