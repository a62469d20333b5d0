// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "base/unix_time.h"
#include "fill.h"
#include "operations/afterwards.h"

namespace dnvme::daemon {

namespace {

/// Returns the first moves in words.
Result<std::vector<std::string>> begin_filling(const Context& context, v1::Node& node) {
    if (node.fill_since_unix_s() != 0) {
        return fail(Code::exists, fmt::format("node '{}' is being filled already: 'dnvmectl job "
                                              "list' tells how far it is",
                                              node.name()));
    }
    if (auto stays = check_takes_new(context.cluster, node.name()); !stays) {
        return pass(stays.error());
    }
    auto moves = moves_to(context.cluster, context.statuses, node.name());
    if (moves && moves->empty()) {
        return fail(Code::precondition,
                    fmt::format("nothing is to move to node '{}': it has its share of what is "
                                "stored, or no member may go there that has copies elsewhere",
                                node.name()));
    }
    node.set_fill_since_unix_s(unix_now());
    node.set_fill_members(moves ? static_cast<std::uint32_t>(moves->size()) : 0);
    return moves;
}

}  // namespace

/// Only the wish is written here: the leader makes it come true, see fill.h.
Result<Intent> fill_node(const Context& context, const v1::FillNodeRequest& request) {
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
    } else if (node->fill_since_unix_s() == 0) {
        return fail(Code::precondition, fmt::format("node '{}' is not being filled", node->name()));
    } else {
        end_fill(*node);
    }
    intent.what =
        fmt::format("{} node '{}'", request.cancel() ? "stop filling" : "fill", node->name());
    intent.edits = {*node};
    intent.finish = show(*node);
    return intent;
}

}  // namespace dnvme::daemon
