// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/disks.h"

namespace dnvme::ctl {

namespace {

struct SetLabelsOptions {
    std::string name;
    std::map<std::string, std::string> labels;
    std::vector<std::string> remove;
    bool dry_run = false;
    bool accepts = false;
    bool clears_errors = false;
    bool yes = false;
};

Status set_disk_labels(Session& session, const SetLabelsOptions& arguments) {
    v1::SetLabelsRequest request;
    request.set_name(arguments.name);
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    request.mutable_remove()->Assign(arguments.remove.begin(), arguments.remove.end());
    request.set_dry_run(arguments.dry_run);
    request.set_accept_old_contents(arguments.accepts);
    request.set_clear_errors(arguments.clears_errors);
    if (arguments.accepts && !arguments.yes && !arguments.dry_run) {
        if (auto confirmed =
                confirm(session, "Volumes that have no other copy than on disk '" + arguments.name +
                                     "' will lose their later writes for good. Continue?");
            !confirmed) {
            return confirmed;
        }
    }
    return run_and_show(
        session, &Client::Stub::SetDisk, request, [&](const Outcome& outcome) -> Status {
            print_changed(session.out, outcome.object.disk(), arguments.clears_errors);
            return {};
        });
}

constexpr auto kDiskSetHelp =
    R"(Labels affect only future placement. Existing members do not move.

A disk that returns with older contents, for example from an image, is rebuilt
from the other copies. If some volume has no other copy, the disk is not used
until you give --accept-old-contents. Check the file systems afterwards.

Examples:
  dnvmectl disk set d1 --label media=tlc --remove-label spare
  dnvmectl disk set d1 --accept-old-contents)";

}  // namespace

void add_disk_set(CLI::App& disk, CommandLine& line) {
    const auto arguments = std::make_shared<SetLabelsOptions>();
    CLI::App* verb =
        add_verb(disk, line, "set", "Change the labels or the state of a disk",
                 [arguments](Session& session) { return set_disk_labels(session, *arguments); });
    verb->footer(kDiskSetHelp);
    add_name(*verb, arguments->name, "Name of the disk");
    CLI::Option* set = add_labels(*verb, arguments->labels);
    CLI::Option* remove = add_remove_labels(*verb, arguments->remove);
    CLI::Option* accept = verb->add_flag("--accept-old-contents", arguments->accepts,
                                         "Use a disk that has returned with older contents");
    CLI::Option* clear = verb->add_flag("--clear-errors", arguments->clears_errors,
                                        "Forget the damaged blocks, and use a failing disk again");
    require_any(*verb, {set, remove, accept, clear});
    verb->add_flag("-y,--yes", arguments->yes, "Do not ask for confirmation");
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
