// SPDX-License-Identifier: Apache-2.0
#include "plan/desired/secrets.h"
#include "plan/planner/diff.h"

namespace dnvme::plan {
namespace {

/// A live connection stays even if its parameters differ, because its leg may be using it.
bool needs_removal(const KernelState& wanted, const Connection& connection) {
    const auto same = wanted.connections.find(connection.nqn);
    return same == wanted.connections.end() || (same->second != connection && !connection.live);
}

}  // namespace

void diff_connections(Diff& diff, const std::string& node_nqn, const KernelState& actual) {
    const auto is_ours = [&](const Connection& connection) {
        // The link of a migration has one NQN for both ends.
        return (!node_nqn.empty() && connection.host_nqn == node_nqn) ||
               connection.host_nqn == connection.nqn;
    };
    for (const auto& [nqn, connection] : actual.connections) {
        if (is_ours(connection) && needs_removal(diff.wanted, connection))
            diff.disconnect.insert(nqn);
    }
    for (const auto& [nqn, wanted] : diff.wanted.connections) {
        const auto there = actual.connections.find(nqn);
        // A connection that is being removed is replaced by a later plan, once it is gone.
        if (there == actual.connections.end() || !is_ours(there->second))
            diff.connect.insert(nqn);
        else if (must_reauthenticate(wanted, there->second))
            diff.reauthenticate.insert(nqn);
    }
}

}  // namespace dnvme::plan
