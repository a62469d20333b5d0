// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "store/records.h"

/// What is a node's business in a cluster of many. Pure.
namespace dnvme::daemon {

/// What records that were written mean to a node.
enum class Concern {
    none,   ///< volumes that it has no part in
    note,   ///< of a volume that it has a part in, what only the node with the legs acts on
    part,   ///< it may have to build something else for the controllers of other nodes, who wait
    change  ///< the same, and it may have a controller, of which there is something to tell
};

/// The greatest of all records that were written between the two. For one that the node itself has
/// written last, at one of the revisions @p own, nobody waits; or only in the rare case that
/// somebody else had written it just before: so it counts as a note.
Concern concern_of(const std::string& node, const store::Loaded& before, const store::Loaded& now,
                   const std::set<std::int64_t>& own = {});

/// Whether @p node has a part in a planned change of owner for which hosts wait: one that was
/// decided within the last seconds. Whatever else it does meanwhile takes its own time, that of the
/// store and that of all who watch. With a wrong clock it is only slower.
bool is_in_handover(const std::string& node, const model::Cluster& cluster,
                    std::int64_t now_unix_ms);

}  // namespace dnvme::daemon
