// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "operations/intent.h"

/// Which standbys a volume gets, when it is made or later. Pure but for uuids and the time.
namespace dnvme::daemon {

/// Standbys that are to be added.
struct NewStandbys {
    std::uint32_t count = 0;
    std::vector<std::string> nodes{};  ///< one for each; none: they are chosen
};

/// The cluster as if these took their leave: whatever chooses nodes passes over such ones.
model::Cluster without(model::Cluster cluster, const std::set<std::string>& nodes);
/// The same with the nodes to which controllers of @p volume do not go unasked.
model::Cluster for_controllers(const Context& context, const v1::Volume& volume);

/// Whether its standbys may change now. Errors: conflict.
Status check_at_rest(const v1::Volume& volume);
/// For a volume that @p has some already. Errors: invalid.
Status check_new_standbys(const NewStandbys& wanted, std::uint32_t has = 0);
/// As named, or else as chosen; none if all controllers are on @p node, that of controller 0.
/// Errors: invalid, not_found, precondition (a node takes nothing new, or there are too few).
Result<std::vector<std::string>> nodes_of_standbys(const Context& context, const v1::Volume& volume,
                                                   const std::string& node,
                                                   const NewStandbys& wanted);

/// Gives a volume that is there, and that one controller serves, @p count standbys: its last ones
/// go, or more come, on @p nodes if any are named. Returns what that means for hosts, a sentence
/// each. Errors: as above, and conflict (it is in the middle of another change).
Result<std::vector<std::string>> change_standbys(const Context& context, v1::Volume& volume,
                                                 std::uint32_t count,
                                                 const std::vector<std::string>& nodes);

}  // namespace dnvme::daemon
