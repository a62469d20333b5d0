// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

Status activate(Session& session, const v1::PathRequest& request) {
    return run_head_change(session, &Client::Stub::ActivatePath, request,
                           fmt::format("path {} is being activated", request.path()));
}

constexpr auto kPathActivateHelp =
    R"(The command does not wait for the activation.

Example:
  dnvmectl path activate m1 b)";

}  // namespace

void add_path_activate(CLI::App& path, CommandLine& line) {
    const auto request = std::make_shared<v1::PathRequest>();
    CLI::App* verb = add_verb(path, line, "activate", "Switch a head to this path",
                              [request](Session& session) { return activate(session, *request); });
    verb->footer(kPathActivateHelp);
    add_path_of_head(*verb, *request);
}

}  // namespace dnvme::ctl
