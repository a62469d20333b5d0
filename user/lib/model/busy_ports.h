// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"

/// Moves controllers and members away from TCP ports that other software holds. Pure.
///
/// Both functions edit @p cluster and return the changed volumes, which the caller must record.
/// Errors: as free_port_offset().
namespace dnvme::model {

/// Moves the controllers of @p volumes whose port is busy on their node. Hosts do not follow such a
/// change. @p only_on restricts this to one node unless it is empty.
Result<std::vector<v1::Volume>> move_busy_controllers(Cluster& cluster,
                                                      const std::set<std::string>& volumes,
                                                      const std::string& only_on = "");

/// Moves all members whose port is busy on a node that exports them. Other nodes follow the change.
Result<std::vector<v1::Volume>> move_busy_members(Cluster& cluster);

}  // namespace dnvme::model
