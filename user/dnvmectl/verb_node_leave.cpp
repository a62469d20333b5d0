// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

struct MaintenanceArguments {
    std::string node;
    bool on = false;
    bool force = false;
    bool dry_run = false;
};

/// What it means is said also when it was done.
template <class Request>
Status run_and_tell(Session& session, Client::ChangeRpc<Request> rpc, const Request& request) {
    return run_and_show(session, rpc, request, [&](const Outcome& outcome) -> Status {
        session.formatter.leaves(outcome.object.node(), outcome.plan);
        return {};
    });
}

Status maintain(Session& session, const MaintenanceArguments& arguments) {
    v1::SetMaintenanceRequest request;
    request.set_name(arguments.node);
    request.set_on(arguments.on);
    request.set_force(arguments.force);
    request.set_dry_run(arguments.dry_run);
    return run_and_tell(session, &Client::Stub::SetMaintenance, request);
}

Result<bool> parse_switch(const std::string& text) {
    if (text != "on" && text != "off") {
        return fail(Code::invalid, fmt::format("'{}' is neither on nor off", text));
    }
    return text == "on";
}

}  // namespace

void add_node_maintenance(CLI::App& node, CommandLine& line) {
    const auto arguments = std::make_shared<MaintenanceArguments>();
    CLI::App* verb =
        add_verb(node, line, "maintenance", "Do without a node for a while, such as for a reboot",
                 [arguments](Session& session) { return maintain(session, *arguments); });
    add_name(*verb, arguments->node, "Name of the node");
    add_parsed(*verb, "STATE", arguments->on, "on: what it serves goes elsewhere; off: it is back",
               parse_switch)
        ->type_name("")
        ->required();
    verb->add_flag("--force", arguments->force,
                   "Even if the data of some volume cannot be reached meanwhile");
    add_dry_run(*verb, arguments->dry_run);
}

void add_node_drain(CLI::App& node, CommandLine& line) {
    const auto request = std::make_shared<v1::DrainNodeRequest>();
    CLI::App* verb = add_verb(node, line, "drain", "Move all that volumes have on a node to others",
                              [request](Session& session) {
                                  return run_and_tell(session, &Client::Stub::DrainNode, *request);
                              });
    add_name(*verb, *request->mutable_name(), "Name of the node");
    verb->add_flag_callback(
        "--cancel", [request] { request->set_cancel(true); }, "Begin nothing more of it");
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
