// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "store/statuses.h"

/// How everything leaves a node for good: owners first, then standbys, then members, each by what
/// there is for it anyway (a planned change of owner, a new standby, a replaced member). Only
/// members without redundancy leave before all else. There is no list of what is to be done: the
/// next step follows from the records, whoever looks at them.
namespace dnvme::daemon {

/// What a volume does next to leave a node.
struct Step {
    v1::Volume volume;               ///< as it is to be recorded, by compare-and-swap
    std::vector<std::string> words;  ///< "member 0.1 of volume v1 goes to disk d3 of node n3"
    bool rebuilds = false;
};

/// One for each volume that can go on now, of all nodes that take their leave. From a node in
/// maintenance only owners go; one that was deleted is forgotten. Pure but for uuids.
std::vector<Step> next_steps(const model::Cluster& recorded, const store::Statuses& statuses);

/// What has yet to leave a node that takes its leave.
struct Remains {
    std::uint32_t volumes = 0;
    std::uint32_t parts = 0;  ///< of those: as v1::Leave.parts
};
Remains remains_on(const model::Cluster& cluster, const v1::Node& node);

/// Writes the wish into the record of @p node, with what there is to go.
void begin_leave(const model::Cluster& cluster, v1::Node& node, v1::Leave::Kind kind);

/// Why volumes on a node that takes its leave cannot go on now; a sentence each.
std::vector<std::string> obstacles(model::Cluster cluster, const store::Statuses& statuses,
                                   const std::string& node);

/// All steps of all volumes, in words, on the assumption that each succeeds. The record of @p node
/// says that it is drained. Errors: precondition (names each volume that cannot leave, and why).
Result<std::vector<std::string>> all_steps(model::Cluster cluster, const store::Statuses& statuses,
                                           const std::string& node);

}  // namespace dnvme::daemon
