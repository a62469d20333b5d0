// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

Status set(Session& session, const v1::SetPathRequest& request) {
    return run_head_change(
        session, &Client::Stub::SetPath, request,
        fmt::format("path {} of head {} changed", request.path(), request.head()));
}

constexpr auto kPathSetHelp =
    R"(With failback enabled, the head moves to the path with the highest priority.
Otherwise it stays on the active path until that path fails.

Example:
  dnvmectl path set m1 b --priority 20)";

}  // namespace

void add_path_set(CLI::App& path, CommandLine& line) {
    const auto kept = std::make_shared<v1::SetPathRequest>();
    CLI::App* verb = add_verb(path, line, "set", "Change the priority of a path",
                              [kept](Session& session) { return set(session, *kept); });
    verb->footer(kPathSetHelp);
    v1::SetPathRequest& request = *kept;
    add_head_and_path(*verb, *request.mutable_head(), *request.mutable_path());
    add_priority(*verb, [&request](std::uint32_t priority) {
        request.set_priority(priority);
    })->required();
    add_dry_run(*verb, request);
}

}  // namespace dnvme::ctl
