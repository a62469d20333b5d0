// SPDX-License-Identifier: Apache-2.0
#include <string_view>
#include <type_traits>

#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/cli/nouns.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

struct DeleteOptions {
    std::string name;
    bool yes = false;
    bool force = false;
    bool dry_run = false;
};

template <class Noun>
Status delete_object(Session& session, const DeleteOptions& arguments) {
    if (!arguments.yes && !arguments.dry_run) {
        const auto question = fmt::format(fmt::runtime(Noun::question), arguments.name);
        if (auto confirmed = confirm(session, question); !confirmed) {
            return confirmed;
        }
    }
    v1::DeleteRequest request;
    request.set_name(arguments.name);
    request.set_force(arguments.force);
    request.set_dry_run(arguments.dry_run);
    return run_and_show(session, Noun::delete_rpc, request, [&](const Outcome& outcome) -> Status {
        print_notes(session, outcome.plan);
        session.out.deleted(Noun::word, arguments.name);
        return {};
    });
}

template <class Noun>
CLI::App* add_delete_of(CLI::App& app, CommandLine& line, const std::string& description) {
    const auto arguments = std::make_shared<DeleteOptions>();
    CLI::App* verb = add_verb(
        *app.get_subcommand(Noun::word), line, "delete", description,
        [arguments](Session& session) { return delete_object<Noun>(session, *arguments); });
    add_name(*verb, arguments->name, fmt::format("Name of the {}", Noun::word));
    verb->add_flag("-y,--yes", arguments->yes, "Do not ask for confirmation");
    if constexpr (std::is_same_v<Noun, VolumeNoun>) {
        verb->add_flag("--force", arguments->force, "Delete even if the owner's node is offline");
    }
    if constexpr (std::is_same_v<Noun, SnapshotNoun>) {
        require_snapshot_name(*verb);
    }
    add_dry_run(*verb, arguments->dry_run);
    return verb;
}

constexpr auto kNodeDeleteHelp =
    R"(The node must have no disks and serve no volumes. See 'dnvmectl node drain'.

Example:
  dnvmectl node delete n1)";

constexpr auto kDiskDeleteHelp =
    R"(No volume may use the disk. The command erases the on-disk label.

Example:
  dnvmectl disk delete d1)";

constexpr auto kVolumeDeleteHelp =
    R"(Detach all hosts first. Offline nodes remove their parts of the volume when they
return, but the owner's node must be online.

Snapshots and clones of the volume are kept. While they need its pools, the
volume is listed as NAME~ID, without its data. It disappears with the last of
them, and only then is the disk space released.

If the owner's node is lost, --force deletes the volume immediately, even with
attached hosts, unless another controller still serves them. It also deletes a
leftover leg or frontend by name.

Example:
  dnvmectl volume delete v1)";

constexpr auto kSnapshotDeleteHelp =
    R"(Detach all hosts first. Clones and other snapshots are not affected. The blocks
that only this snapshot holds become free. A mirrored pool returns that space to
the disks after about a minute.

Example:
  dnvmectl snapshot delete v1@monday --yes)";

constexpr auto kHostDeleteHelp =
    R"(Example:
  dnvmectl host delete h1)";

constexpr auto kHeadDeleteHelp =
    R"(The block device is removed even if it is open.

Example:
  dnvmectl head delete m1)";

}  // namespace

void add_delete(CLI::App& app, CommandLine& line) {
    add_delete_of<NodeNoun>(app, line, "Remove an unused node from the cluster")
        ->footer(kNodeDeleteHelp)
        ->alias("remove");
    add_delete_of<DiskNoun>(app, line, "Remove an unused disk from dnvme")
        ->footer(kDiskDeleteHelp)
        ->alias("remove");
    add_delete_of<VolumeNoun>(app, line, "Delete a volume and its data")->footer(kVolumeDeleteHelp);
    add_delete_of<SnapshotNoun>(app, line, "Delete a snapshot")->footer(kSnapshotDeleteHelp);
    add_delete_of<HostNoun>(app, line, "Delete a host that has no attached volumes")
        ->footer(kHostDeleteHelp);
    add_delete_of<HeadNoun>(app, line, "Delete a head, its block device and its paths")
        ->footer(kHeadDeleteHelp);
}

}  // namespace dnvme::ctl
