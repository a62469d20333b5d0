// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "drain.h"
#include "operations/afterwards.h"

namespace dnvme::daemon {

namespace {

bool is_drained(const v1::Node& node) {
    return node.leave().kind() == v1::Leave::DRAIN;
}

/// What is under way is finished, and nothing more is begun.
Status cancel(v1::Node& node) {
    if (!is_drained(node)) {
        return fail(Code::precondition, fmt::format("node '{}' is not being drained", node.name()));
    }
    node.clear_leave();
    return {};
}

/// Nothing is begun unless all of it can be done. Returns the steps in words.
Result<std::vector<std::string>> begin(const Context& context, v1::Node& node) {
    if (is_drained(node)) {
        return fail(Code::exists, fmt::format("node '{}' is being drained already: 'dnvmectl job "
                                              "list' tells how far it is",
                                              node.name()));
    }
    begin_leave(context.cluster, node, v1::Leave::DRAIN);
    model::Cluster cluster = context.cluster;
    cluster.nodes[node.name()] = node;
    auto steps = all_steps(std::move(cluster), context.statuses, node.name());
    return steps ? steps : pass(steps.error(), "not everything can leave it");
}

}  // namespace

/// Only the wish is written here: the leader makes it come true, see drain.h.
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
    intent.finish = show(*node);
    return intent;
}

}  // namespace dnvme::daemon
