// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "store/statuses.h"

/// Plans the evacuation of a node. A drain moves owners first (by switchover), then standbys, then
/// members (by replacement). Members without redundancy are the exception, and move before
/// everything else. There is no stored work list: any leader can derive the next step from the
/// records.
namespace dnvme::daemon {

/// The next change to one volume.
struct Step {
    v1::Volume volume;               ///< the new record, written by compare-and-swap
    std::vector<std::string> words;  ///< a description of each change, for the user
    bool rebuilds = false;
};

/// The next step of each volume that can make progress, for all nodes that are being evacuated.
/// Maintenance moves only owners. Also removes references to deleted nodes. Pure, except for
/// generating uuids.
std::vector<Step> next_steps(const model::Cluster& recorded, const store::Statuses& statuses);

/// What remains to be moved off a node that is being evacuated.
struct Remains {
    std::uint32_t volumes = 0;
    std::uint32_t parts = 0;  ///< parts of these volumes; see v1::Evacuation.parts
};
Remains remains_on(const model::Cluster& cluster, const v1::Node& node);

/// Records the evacuation in @p node, with the number of parts to move.
void begin_evacuation(const model::Cluster& cluster, v1::Node& node, v1::Evacuation::Kind kind);

/// The reasons why volumes cannot currently move off @p node, one sentence each.
std::vector<std::string> obstacles(model::Cluster cluster, const store::Statuses& statuses,
                                   const std::string& node);

/// Describes all steps of a drain, assuming that each one succeeds. The record of @p node must
/// already request the drain. Errors: precondition (names each volume that cannot move, and why).
Result<std::vector<std::string>> all_steps(model::Cluster cluster, const store::Statuses& statuses,
                                           const std::string& node);

}  // namespace dnvme::daemon
