// SPDX-License-Identifier: Apache-2.0
// The calls of the service that list, await and cancel jobs.
#include <algorithm>
#include <thread>

#include <fmt/format.h>

#include "api/service.h"
#include "operations/request_limits.h"
#include "runtime/status_code.h"
#include "tasks/kinds.h"
#include "tasks/listing.h"

namespace dnvme::daemon {
namespace {

/// WaitJob calls count as followers. This lower limit reserves threads for WatchEvents calls.
constexpr int kMaxJobWaiters = 8;
constexpr std::chrono::seconds kPollJobs{1};
constexpr std::uint32_t kLongestWaitS = 60;

Result<v1::JobList> jobs_with_id(Daemon& daemon, const std::string& id) {
    return prefix_of_job(id)
        .and_then([&](const std::string& prefix) {
            return daemon.tasks().all(prefix).map_error(for_client);
        })
        .and_then([&](const StoredTasks& tasks) {
            return daemon.observe([&] { return scope_of_job(id); })
                .and_then([&](const Observation& seen) { return find_jobs(seen, tasks, id); });
        });
}

/// The client learns of the request with its next report.
Status cancel_transfers(Daemon& daemon, const v1::JobList& running, bool dry_run, v1::Plan& plan) {
    for (const v1::Job& job : running.jobs()) {
        plan.add_summary(fmt::format("ask the client of job {} to stop", job.id()));
        if (dry_run) {
            continue;
        }
        const auto asked =
            daemon.tasks().edit(job.id(), [](v1::Task& task) { task.set_is_cancelling(true); });
        if (!asked) {
            return pass(for_client(asked.error()));
        }
    }
    return {};
}

}  // namespace

grpc::Status Service::ListJobs(Context* /*context*/, const v1::ListJobsRequest* request,
                               v1::JobList* jobs) {
    const auto tasks = request->all() ? daemon_.tasks().all() : daemon_.tasks().running();
    if (!tasks) {
        return to_grpc(for_client(tasks.error()));
    }
    return answer(
        daemon_.observe([] { return store::Scope{.is_everything = true}; })
            .and_then([&](const auto& seen) { return list_jobs(seen, *tasks, *request); }),
        *jobs);
}

grpc::Status Service::WaitJob(Context* context, const v1::WaitJobRequest* request,
                              v1::JobList* jobs) {
    if (request->timeout_s() > kLongestWaitS) {
        return to_grpc({Code::invalid, fmt::format("the timeout exceeds {} seconds: repeat the "
                                                   "call to wait longer",
                                                   kLongestWaitS)});
    }
    if (const Status valid = check_request_limits(*request); !valid) {
        return to_grpc(valid.error());
    }
    const Follower follower(followers_);
    const auto deadline =
        std::chrono::steady_clock::now() + std::chrono::seconds(request->timeout_s());
    while (true) {
        auto left = jobs_with_id(daemon_, request->id());
        // If too many calls are waiting, return after one poll instead of occupying the thread.
        if (!left || left->jobs().empty() || context->IsCancelled() ||
            follower.number > kMaxJobWaiters || std::chrono::steady_clock::now() >= deadline) {
            return answer(std::move(left), *jobs);
        }
        std::this_thread::sleep_for(kPollJobs);
    }
}

grpc::Status Service::CancelJob(Context* /*context*/, const v1::CancelJobRequest* request,
                                Events* events) {
    const auto send = [&](const Burst& burst) {
        return std::ranges::all_of(burst, [&](const auto& event) { return events->Write(event); });
    };
    const Status done =
        check_request_limits(*request)
            .and_then([&] { return jobs_with_id(daemon_, request->id()); })
            .and_then([&](const v1::JobList& running) -> Status {
                if (running.jobs().empty()) {
                    return fail(Code::precondition,
                                "the job is not running: see 'dnvmectl job list --all'");
                }
                if (const v1::Job& job = running.jobs(0); !is_transfer(job.kind())) {
                    return daemon_.carry_out(
                        {.plan = [job](const daemon::Context& now) { return cancel_job(now, job); },
                         .scope = scope_of_job(job.id()),
                         .is_pure = true},
                        request->dry_run(), send);
                }
                v1::Event event;
                return cancel_transfers(daemon_, running, request->dry_run(), *event.mutable_plan())
                    .map([&] { send({event}); });
            });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

}  // namespace dnvme::daemon
