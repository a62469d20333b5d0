// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "base/unix_time.h"
#include "operations/completion.h"
#include "rebalance/node_rebalance.h"

namespace dnvme::daemon {

namespace {

/// Records the request in @p node, and returns descriptions of the first moves.
Result<std::vector<std::string>> begin_filling(const Context& context, v1::Node& node) {
    if (node.rebalance_since_unix_s() != 0) {
        return fail(
            Code::exists,
            fmt::format(
                "node '{}' is already being rebalanced: 'dnvmectl job list' shows the progress",
                node.name()));
    }
    if (auto stays = check_takes_new(context.cluster, node.name()); !stays) {
        return pass(stays.error());
    }
    auto moves = moves_to(context.cluster, context.statuses, node.name());
    if (moves && moves->empty()) {
        return fail(Code::precondition,
                    fmt::format("nothing to move to node '{}': it already has its share of the "
                                "data, or no redundant member is eligible to move there",
                                node.name()));
    }
    node.set_rebalance_since_unix_s(unix_now());
    node.set_rebalance_members(moves ? static_cast<std::uint32_t>(moves->size()) : 0);
    return moves;
}

}  // namespace

/// Only records the request. The leader executes it; see rebalance/node_rebalance.h.
Result<Intent> rebalance_node(const Context& context, const v1::RebalanceNodeRequest& request) {
    auto node = find(context.cluster.nodes, "node", request.name());
    if (!node) {
        return pass(node.error());
    }
    Intent intent;
    if (!request.cancel()) {
        auto moves = begin_filling(context, *node);
        if (!moves) {
            return pass(moves.error());
        }
        intent.notes = std::move(*moves);
    } else if (node->rebalance_since_unix_s() == 0) {
        return fail(Code::precondition,
                    fmt::format("node '{}' is not being rebalanced", node->name()));
    } else {
        end_rebalance(*node);
    }
    intent.what = fmt::format("{} node '{}'", request.cancel() ? "stop rebalancing" : "rebalance",
                              node->name());
    intent.edits = {*node};
    intent.starts_jobs = true;
    intent.finish = show(*node);
    return intent;
}

}  // namespace dnvme::daemon
