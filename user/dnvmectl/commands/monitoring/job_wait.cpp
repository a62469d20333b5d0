// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <thread>

#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/jobs.h"

namespace dnvme::ctl {

namespace {

/// An id can select several jobs. Shows the progress of the one that is least complete.
void show_slowest_job(const v1::JobList& left, Progress& progress) {
    const auto slowest =
        std::min_element(left.jobs().begin(), left.jobs().end(),
                         [](const auto& a, const auto& b) { return a.percent() < b.percent(); });
    progress.percent(slowest->percent(), slowest->what());
}

/// Polls instead of waiting in the daemon, to display the progress.
Status await_job(Session& session, const std::string& id) {
    const auto began = std::chrono::steady_clock::now();
    const auto& timeout = session.options.timeout;
    Progress progress(session.options, session.streams);
    v1::WaitJobRequest request;
    request.set_id(id);
    while (true) {
        const auto left = session.client.ask(&Client::Stub::WaitJob, request);
        if (!left) {
            return pass(left.error());
        }
        if (left->jobs().empty()) {
            progress.finish();
            if (!left->ended().empty() && left->ended().rbegin()->state() == v1::Job::FAILED) {
                return fail(Code::internal,
                            "the job has failed: " + left->ended().rbegin()->error());
            }
            print_job_ended(session.out, id, *left);
            return {};
        }
        show_slowest_job(*left, progress);
        if (timeout && std::chrono::steady_clock::now() - began >= *timeout) {
            return fail(Code::conflict, fmt::format("the job did not end within {} s, and "
                                                    "continues: see 'dnvmectl job list'",
                                                    timeout->count()));
        }
        std::this_thread::sleep_for(std::chrono::seconds(1));
    }
}

constexpr auto kJobWaitHelp =
    R"(An ID has the form KIND:UUID, with the UUID of the job's object; see 'job list'.
The job of one leg or member has the ID KIND:UUID:PART, where PART is its UUID.
Without PART, the command waits for all jobs of that kind in the volume.

The command works on any node, and prints the result. It succeeds if the job has
completed, was cancelled or never ran, and fails with the error of a failed job.

The command waits without a limit unless --timeout is given. After a timeout, it
exits with 4, and the job continues.

Example:
  dnvmectl job wait drain:5f0e2c1a-7b44-4c0d-9a57-3e8d1f6b2a90 --timeout 3600)";

}  // namespace

void add_job_wait(CLI::App& job, CommandLine& line) {
    const auto id = std::make_shared<std::string>();
    CLI::App* verb = add_verb(job, line, "wait", "Wait until a job has ended",
                              [id](Session& session) { return await_job(session, *id); });
    verb->footer(kJobWaitHelp);
    verb->add_option("ID", *id, "ID of the job")->type_name("")->required();
}

}  // namespace dnvme::ctl
