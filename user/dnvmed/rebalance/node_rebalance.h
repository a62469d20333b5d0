// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "rebalance/drain.h"
#include "store/statuses.h"

/// The next steps of node rebalance, which gives a new node its share of the data. Members move
/// there from the fullest disks, a few at a time, and are rebuilt from the other members. As in
/// rebalance/drain.h, the moves are derived from the records and no work list is stored.
namespace dnvme::daemon {

struct Rebalancing {
    std::vector<Step> steps;     ///< steps that can start now, one for each volume
    std::vector<v1::Node> done;  ///< records of finished nodes, with the request cleared
};

/// Plans the next steps for all nodes that are being rebalanced. Pure, except for generating uuids.
Rebalancing rebalance_nodes(const model::Cluster& cluster, const store::Statuses& statuses);

/// Clears the rebalance request in @p node.
void end_rebalance(v1::Node& node);

/// Describes all moves to @p node that are currently possible. Errors: those of
/// plan::rebalance_node().
Result<std::vector<std::string>> moves_to(const model::Cluster& cluster,
                                          const store::Statuses& statuses, const std::string& node);

}  // namespace dnvme::daemon
