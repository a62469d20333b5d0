// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/cli/session.h"

/// What the commands of `dnvmectl migration` share.
namespace dnvme::ctl {

/// One volume, or all volumes to which a command applies.
struct MigrationSelection {
    std::string volume;
    bool all = false;
    bool dry_run = false;
};

/// The argument VOLUME, and --all with @p description.
void add_selection(CLI::App& verb, MigrationSelection& selection, const std::string& description);

using VolumeTest = std::function<bool(const v1::VolumeView&)>;

/// Returns the volumes that pass @p test.
Result<v1::VolumeList> find_volumes(Session& session, const VolumeTest& test);
/// Returns the named volume, or with --all those that pass @p test. Errors: precondition (there are
/// none).
Result<std::vector<std::string>> select_volumes(Session& session,
                                                const MigrationSelection& selection,
                                                const VolumeTest& test);

/// Runs @p request for all @p names: first as a dry run, so that one refusal changes nothing.
/// Prints the warnings, or the plan of a dry run that the user has asked for.
Status request_each(
    Session& session, const MigrationSelection& selection, const std::vector<std::string>& names,
    const std::function<Result<v1::Plan>(const std::string&, bool dry_run)>& request);

/// Polls a volume while @p is_pending, and displays the progress and the problems of its migration.
/// Returns the last view, which is empty if the volume is gone. Errors: conflict (--timeout).
Result<v1::VolumeView> wait_for_migration(Session& session, const std::string& name,
                                          const VolumeTest& is_pending);

}  // namespace dnvme::ctl
