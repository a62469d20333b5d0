// SPDX-License-Identifier: Apache-2.0
#include "rebalance/drain.h"

#include <fmt/format.h>

#include "operations/completion.h"

namespace dnvme::daemon {

namespace {

bool is_drained(const v1::Node& node) {
    return node.evacuation().kind() == v1::Evacuation::DRAIN;
}

/// Steps in progress complete, but no new ones start.
Status cancel(v1::Node& node) {
    if (!is_drained(node)) {
        return fail(Code::precondition, fmt::format("node '{}' is not being drained", node.name()));
    }
    node.clear_evacuation();
    return {};
}

/// Starts the drain only if all of its steps are possible. Returns their descriptions.
Result<std::vector<std::string>> begin(const Context& context, v1::Node& node) {
    if (is_drained(node)) {
        return fail(
            Code::exists,
            fmt::format(
                "node '{}' is already being drained: 'dnvmectl job list' shows the progress",
                node.name()));
    }
    begin_evacuation(context.cluster, node, v1::Evacuation::DRAIN);
    model::Cluster cluster = context.cluster;
    cluster.nodes[node.name()] = node;
    auto steps = all_steps(std::move(cluster), context.statuses, node.name());
    return steps ? steps : pass(steps.error(), "the node cannot be evacuated completely");
}

}  // namespace

/// Only records the request. The leader executes it; see rebalance/drain.h.
Result<Intent> drain_node(const Context& context, const v1::DrainNodeRequest& request) {
    auto node = find(context.cluster.nodes, "node", request.name());
    if (!node) {
        return pass(node.error());
    }
    Intent intent;
    if (request.cancel()) {
        if (auto cancelled = cancel(*node); !cancelled) {
            return pass(cancelled.error());
        }
    } else {
        auto steps = begin(context, *node);
        if (!steps) {
            return pass(steps.error());
        }
        intent.notes = std::move(*steps);
    }
    intent.what =
        fmt::format("{} node '{}'", request.cancel() ? "stop draining" : "drain", node->name());
    intent.edits = {*node};
    intent.starts_jobs = true;
    intent.finish = show(*node);
    return intent;
}

}  // namespace dnvme::daemon
