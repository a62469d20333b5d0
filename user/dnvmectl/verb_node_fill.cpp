// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

Status fill_node(Session& session, const v1::FillNodeRequest& request) {
    return run_and_show(session, &Client::Stub::FillNode, request,
                        [&](const Outcome& outcome) -> Status {
                            session.formatter.filled(outcome.object.node(), outcome.plan);
                            return {};
                        });
}

}  // namespace

void add_node_fill(CLI::App& node, CommandLine& line) {
    const auto request = std::make_shared<v1::FillNodeRequest>();
    CLI::App* verb = add_verb(node, line, "fill", "Move to a node its share of what others have",
                              [request](Session& session) { return fill_node(session, *request); });
    add_name(*verb, *request->mutable_name(), "Name of the node");
    verb->add_flag_callback(
        "--cancel", [request] { request->set_cancel(true); }, "Begin nothing more of it");
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
