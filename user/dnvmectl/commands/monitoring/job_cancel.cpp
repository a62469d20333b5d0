// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/jobs.h"

namespace dnvme::ctl {

namespace {

Status cancel_job(Session& session, const v1::CancelJobRequest& request) {
    return run_and_show(session, &Client::Stub::CancelJob, request, [&](const Outcome& /*done*/) {
        print_job_cancelled(session.out, request.id());
        return Status();
    });
}

constexpr auto kJobCancelHelp =
    R"(These jobs can be cancelled:

  drain, rebalance  Moves in progress complete, and no new ones start.
  scrub             The findings so far are kept.
  flatten           The volume stays on its present legs. To cancel the import
                    of a device, delete the volume.
  export, import    The command that moves the data fails within a few seconds.

For any other job, the command changes nothing and says what to do instead.

Example:
  dnvmectl job cancel scrub:5f0e2c1a-7b44-4c0d-9a57-3e8d1f6b2a90)";

}  // namespace

void add_job_cancel(CLI::App& job, CommandLine& line) {
    const auto request = std::make_shared<v1::CancelJobRequest>();
    CLI::App* verb = add_verb(job, line, "cancel", "Cancel a job", [request](Session& session) {
        return cancel_job(session, *request);
    });
    verb->footer(kJobCancelHelp);
    verb->add_option("ID", *request->mutable_id(), "ID of the job")->type_name("")->required();
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
