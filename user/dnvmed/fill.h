// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "drain.h"
#include "model/cluster.h"
#include "store/statuses.h"

/// How a node that joined gets its share of what is stored: members of volumes move there from the
/// fullest disks, a few at a time, each rebuilt from the others. As with drain.h there is no list:
/// the next moves follow from the records. Pure but for uuids.
namespace dnvme::daemon {

struct Filling {
    std::vector<Step> steps;     ///< that can begin now; one for each volume
    std::vector<v1::Node> done;  ///< nodes that get no more, without the wish
};

/// Of all nodes that are to be filled.
Filling fill_nodes(const model::Cluster& cluster, const store::Statuses& statuses);

/// Takes the wish out of its record.
void end_fill(v1::Node& node);

/// All that would move to @p node now, in words. Errors: those of plan::fill_node().
Result<std::vector<std::string>> moves_to(const model::Cluster& cluster,
                                          const store::Statuses& statuses, const std::string& node);

}  // namespace dnvme::daemon
