// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "operations/intent.h"

/// Chooses the standbys of a new or existing volume. Pure, except for generating uuids and reading
/// the time.
namespace dnvme::daemon {

/// The standbys to add.
struct NewStandbys {
    std::uint32_t count = 0;
    std::vector<std::string> nodes{};  ///< one for each standby; empty: choose automatically
};

/// Returns @p cluster with @p nodes marked as being evacuated, so that node selection skips them.
model::Cluster without(model::Cluster cluster, const std::set<std::string>& nodes);
/// Like without(), for the nodes that are offline or that the placement rules of @p volume exclude.
model::Cluster for_controllers(const Context& context, const v1::Volume& volume);

/// Checks that the standbys may change now, which they may not during a resize. Errors: conflict.
Status check_at_rest(const v1::Volume& volume);
/// Validates @p wanted for a volume that already has @p has standbys. Errors: invalid.
Status check_new_standbys(const NewStandbys& wanted, std::uint32_t has = 0);
/// The nodes for the new standbys: those named in @p wanted, or else an automatic choice. Empty if
/// all controllers are on @p node, the node of controller 0.
/// Errors: invalid, not_found, precondition (a node is being evacuated, or there are too few
/// nodes).
Result<std::vector<std::string>> nodes_of_standbys(const Context& context, const v1::Volume& volume,
                                                   const std::string& node,
                                                   const NewStandbys& wanted);

/// Changes the number of standbys of an existing active-standby volume to @p count. Removes the
/// last standbys, or adds new ones, on @p nodes if that is not empty. Returns the effects on hosts,
/// one sentence each.
/// Errors: those of nodes_of_standbys(), conflict (another change is in progress).
Result<std::vector<std::string>> change_standbys(const Context& context, v1::Volume& volume,
                                                 std::uint32_t count,
                                                 const std::vector<std::string>& nodes);

}  // namespace dnvme::daemon
