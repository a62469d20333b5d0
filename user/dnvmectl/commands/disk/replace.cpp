// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

Status replace(Session& session, const v1::ReplaceDiskRequest& request) {
    return run_and_show(session, &Client::Stub::ReplaceDisk, request,
                        [&](const Outcome& outcome) -> Status {
                            session.formatter.replaced(outcome.object.disk(), request.name());
                            return {};
                        });
}

constexpr auto kDiskReplaceHelp =
    R"(Volumes stay online. Redundant members are dropped from the old disk immediately
and rebuilt from the rest of their leg, which has one copy fewer until the
rebuild ends. Members without redundancy are copied, so the old disk must stay
available until the copy ends. Swap the arguments to reverse a replacement.

The command is rejected if the remaining members lack data, or if the new disk
violates a volume's sector size or placement rules. The new disk's node and the
volumes' owners must be online.

The command does not wait; see 'dnvmectl job list'. If it fails part way through
a disk with more than 100 volumes, run it again.

Example:
  dnvmectl disk replace d2 d5)";

}  // namespace

void add_disk_replace(CLI::App& disk, CommandLine& line) {
    const auto request = std::make_shared<v1::ReplaceDiskRequest>();
    CLI::App* verb =
        add_verb(disk, line, "replace", "Rebuild the members of a disk on another disk",
                 [request](Session& session) { return replace(session, *request); });
    verb->footer(kDiskReplaceHelp);
    add_name(*verb, *request->mutable_name(), "Disk to replace; it may be failed or missing");
    verb->add_option("WITH", *request->mutable_with(), "Replacement disk")
        ->type_name("")
        ->required();
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
