// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/head/settings.h"

namespace dnvme::ctl {

namespace {

Status set(Session& session, const v1::SetHeadRequest& request) {
    return run_head_change(session, &Client::Stub::SetHead, request,
                           fmt::format("settings of head {} changed", request.name()));
}

constexpr auto kHeadSetHelp =
    R"(Changes take effect immediately, without interrupting I/O. Settings that you do
not specify stay unchanged; the defaults apply to a new head.

To change --opcode or --pr-key, first delete all paths. The block device
remains, and I/O waits until you add a path again.

Example:
  dnvmectl head set m1 --queue-timeout-ms 30000)";

}  // namespace

void add_head_set(CLI::App& head, CommandLine& line) {
    const auto request = std::make_shared<v1::SetHeadRequest>();
    CLI::App* verb = add_verb(head, line, "set", "Change the settings of a head",
                              [request](Session& session) { return set(session, *request); });
    verb->footer(kHeadSetHelp);
    add_name(*verb, *request->mutable_name(), "Name of the head");
    require_any(*verb, add_head_settings(*verb, *request->mutable_settings()));
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
