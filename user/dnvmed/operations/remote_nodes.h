// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "operations/intent.h"
#include "store/statuses.h"

/// Tracks the other nodes that take part in a request. Pure.
namespace dnvme::daemon {

/// The nodes other than @p self that must act on @p edits. A node that only has to release devices
/// is included only while it is online. An offline node releases them when it returns.
/// @p self is included if it lacks its modules, so that check_online() refuses the request. Heads
/// do not need those modules.
std::set<std::string> others_of(const model::Cluster& before, const std::vector<Edit>& edits,
                                const store::Statuses& statuses, const std::string& self);

/// Checks that all @p nodes are online. Errors: precondition.
Status check_online(const std::set<std::string>& nodes, const store::Statuses& statuses);

/// Checks that none of @p nodes reports that the volume with uuid @p volume is waiting. See
/// Intent::needs. Errors: precondition.
Status check_needs(const std::set<std::string>& nodes, const store::Statuses& statuses,
                   const std::string& volume);

/// Returns success if all @p nodes have reconciled @p revision, and nullopt while some have not, or
/// wait for a member. Returns an error if a node is offline (with the errno EHOSTDOWN), or reports
/// another failure in one of the scopes @p owners.
std::optional<Status> result_of_nodes(const std::set<std::string>& nodes,
                                      const store::Statuses& statuses, std::int64_t revision,
                                      const std::vector<std::string>& owners);

/// The timeout error. It names a node that has not reconciled @p revision, and the reason if the
/// node reports one.
Error overdue(const std::set<std::string>& nodes, const store::Statuses& statuses,
              std::int64_t revision);

}  // namespace dnvme::daemon
