// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/jobs.h"

namespace dnvme::ctl {

namespace {

Status list_jobs(Session& session, const v1::ListJobsRequest& request) {
    const auto answer = api::ask_all_pages(session.client, &Client::Stub::ListJobs, request);
    if (!answer) {
        return tl::unexpected(answer.error());
    }
    print_list(session.out, *answer);
    return {};
}

constexpr auto kJobListHelp =
    R"(Jobs include evacuations, node rebalances, owner changes, rebuilds,
preallocations, resynchronisations, scrubs, pool repairs, migrations, exports
and imports, and volumes being created, resized, flattened or deleted.

--all adds the jobs that have ended in the last seven days, at most 200 of each
kind. Jobs that took only a moment, such as most creations, are not kept.

The progress of a node counts controllers and members, regardless of size. A
member counts as moved when its rebuild, a separate job, has been scheduled.

The ID is for 'job wait' and 'job cancel'. --quiet prints only the IDs.

Examples:
  dnvmectl job list
  dnvmectl job list --all)";

}  // namespace

void add_job_list(CLI::App& job, CommandLine& line) {
    const auto request = std::make_shared<v1::ListJobsRequest>();
    CLI::App* verb = add_verb(job, line, "list", "List running and waiting jobs",
                              [request](Session& session) { return list_jobs(session, *request); });
    verb->footer(kJobListHelp);
    verb->add_flag_callback(
        "--all", [request] { request->set_all(true); }, "Also list ended jobs, with their results");
}

}  // namespace dnvme::ctl
