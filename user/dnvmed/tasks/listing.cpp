// SPDX-License-Identifier: Apache-2.0
#include "tasks/listing.h"

#include <algorithm>
#include <array>
#include <map>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "base/uuid.h"
#include "model/fields.h"
#include "model/find_uuid.h"
#include "status/jobs.h"
#include "status/page.h"
#include "tasks/kinds.h"

namespace dnvme::daemon {
namespace {

bool is_running(const v1::Job& job) {
    return job.state() == v1::Job::RUNNING;
}

/// Running jobs come first, in the order of their nouns and names.
std::string sort_key(const v1::Job& job) {
    constexpr std::array<std::string_view, 5> kNouns{"node", "volume", "host", "head", "snapshot"};
    return is_running(job)
               ? fmt::format("{} {}", std::ranges::find(kNouns, job.noun()) - kNouns.begin(),
                             job.name())
               : fmt::format("ended {:020}", job.ended_unix_s());
}

/// Saved values stand in for those that the observation lacks, for example while the owner of a
/// volume is offline.
void add_saved(const v1::Task& task, v1::Job& job) {
    if (job.since_unix_s() == 0) {
        job.set_since_unix_s(task.since_unix_s());
    }
    if (!job.has_percent() && task.has_percent()) {
        job.set_percent(task.percent());
    }
}

/// A task whose work is gone is shown as the leader will store it. A transfer may have stored its
/// end since the tasks were read, so it is never concluded here.
std::vector<v1::Job> current_jobs(const IndexedObservation& index, const StoredTasks& tasks) {
    const std::int64_t now = unix_now();
    v1::JobList found = list_jobs(index.seen());
    std::map<std::string, v1::Job*> without_task;
    for (v1::Job& job : *found.mutable_jobs()) {
        without_task.emplace(job.id(), &job);
    }
    std::vector<const v1::Task*> others;
    for (auto stored = tasks.rbegin(); stored != tasks.rend(); ++stored) {
        const v1::Task& task = stored->task;
        const bool is_open = task.state() == v1::Job::RUNNING;
        if (is_open && without_task.contains(task.id())) {
            add_saved(task, *without_task.extract(task.id()).mapped());
        } else if (is_open || task.ended_unix_s() >= now - TaskStore::kKeptS) {
            others.push_back(&task);
        }
    }
    std::ranges::sort(others, {}, &v1::Task::created_unix_ms);
    std::vector<v1::Job> jobs(found.jobs().begin(), found.jobs().end());
    for (const v1::Task* task : others) {
        const bool may_have_ended = task->state() == v1::Job::RUNNING && !is_transfer(task->kind());
        jobs.push_back(
            model::converted<v1::Job>(may_have_ended ? concluded(index, *task, now) : *task));
    }
    return jobs;
}

}  // namespace

Result<v1::JobList> list_jobs(const Observation& seen, const StoredTasks& tasks,
                              const v1::ListJobsRequest& request) {
    return Page::open("job", request.page_size(), request.page_token()).map([&](Page page) {
        std::map<std::string, std::vector<v1::Job>> sorted;
        for (v1::Job& job : current_jobs(seen, tasks)) {
            if (request.all() || is_running(job)) {
                sorted[sort_key(job)].push_back(std::move(job));
            }
        }
        v1::JobList list;
        for (const auto& [key, jobs] : sorted) {
            for (std::size_t i = 0; i < jobs.size(); ++i) {
                if (page.takes(fmt::format("{} {:06}", key, i))) {
                    *list.add_jobs() = jobs[i];
                }
            }
        }
        list.set_next_page_token(page.next_token());
        return list;
    });
}

Result<std::string> prefix_of_job(const std::string& id) {
    const JobId wanted(id);
    if (wanted.object.empty() || wanted.kind == v1::Job::KIND_UNSPECIFIED) {
        return fail(Code::invalid,
                    "the job id is not KIND:UUID with a known kind, such as 'drain' or 'flatten': "
                    "see 'dnvmectl job list'");
    }
    if (!wanted.part.empty() && !is_uuid(wanted.part)) {
        return fail(Code::invalid,
                    "the last part of the job id is not a whole UUID: copy the id from 'dnvmectl "
                    "job list', or omit that part");
    }
    return job_id(wanted.kind, wanted.object, "");
}

store::Scope scope_of_job(const std::string& id) {
    const JobId job(id);
    return {.is_everything = job.kind == v1::Job::MAINTENANCE || job.kind == v1::Job::DRAIN ||
                             job.kind == v1::Job::REBALANCE,
            .names = {job.object}};
}

Result<v1::JobList> find_jobs(const Observation& seen, const StoredTasks& tasks,
                              const std::string& id) {
    const JobId wanted(id);
    if (wanted.kind != v1::Job::DELETE && !is_transfer(wanted.kind) &&
        model::find_uuid(seen.cluster.volumes, wanted.object) == nullptr &&
        model::find_uuid(seen.cluster.nodes, wanted.object) == nullptr) {
        return fail(Code::not_found, "the object of the job does not exist");
    }
    const IndexedObservation index(seen);
    const bool is_hidden = is_job_hidden(index, wanted.kind, wanted.object);
    v1::JobList list;
    std::map<std::string, v1::Job> latest;
    for (const v1::Job& job : current_jobs(index, is_hidden ? StoredTasks() : tasks)) {
        if (const JobId found(job.id()); found.kind == wanted.kind &&
                                         found.object == wanted.object &&
                                         (wanted.part.empty() || found.part == wanted.part)) {
            (is_running(job) ? *list.add_jobs() : latest[job.id()]) = job;
        }
    }
    if (!list.jobs().empty()) {
        return list;
    }
    if (is_hidden) {
        return fail(Code::conflict,
                    "the state of the job is unknown because its volume is not served: see "
                    "'dnvmectl status', and try again");
    }
    for (const auto& [one, job] : latest) {
        *list.add_ended() = job;
    }
    std::stable_sort(
        list.mutable_ended()->begin(), list.mutable_ended()->end(),
        [](const auto& a, const auto& b) { return a.ended_unix_s() < b.ended_unix_s(); });
    return list;
}

}  // namespace dnvme::daemon
