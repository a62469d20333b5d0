// SPDX-License-Identifier: Apache-2.0
#include "tasks/recorder.h"

#include <cstdlib>
#include <map>

#include "status/jobs.h"
#include "tasks/kinds.h"

namespace dnvme::daemon {
namespace {

constexpr std::int64_t kSaveIntervalS = 10;
constexpr std::int64_t kTrimIntervalS = 3600;

std::map<std::string, v1::Job> jobs_by_id(const Observation& seen) {
    std::map<std::string, v1::Job> jobs;
    const v1::JobList found = list_jobs(seen);
    for (const v1::Job& job : found.jobs()) {
        jobs.emplace(job.id(), job);
    }
    return jobs;
}

/// A request waits for such work, which normally ends within a moment.
bool is_awaited(v1::Job::Kind kind) {
    return kind == v1::Job::CREATE || kind == v1::Job::DELETE || kind == v1::Job::RESIZE ||
           kind == v1::Job::OWNER_CHANGE;
}

v1::Task with_progress(v1::Task task, const v1::Job& job, std::int64_t now_unix_s) {
    const bool has_advanced = job.has_percent() && job.percent() != task.percent();
    if (std::abs(now_unix_s - task.saved_unix_s()) >= kSaveIntervalS &&
        (has_advanced || job.node() != task.node() || job.name() != task.name())) {
        task.set_name(job.name());
        task.set_node(job.node());
        task.set_what(job.what());
        task.set_saved_unix_s(now_unix_s);
        if (has_advanced) {
            task.set_percent(job.percent());
        }
    }
    return task;
}

}  // namespace

std::vector<store::Write> tasks_started_by(const Context& context, const std::vector<Edit>& edits,
                                           std::int64_t now_unix_ms) {
    Observation seen;
    seen.cluster = context.cluster;
    seen.statuses = context.statuses;
    const auto before = jobs_by_id(seen);
    for (const Edit& edit : edits) {
        apply(seen.cluster, edit);
    }
    std::vector<store::Write> writes;
    for (const auto& [id, job] : jobs_by_id(seen)) {
        if (!before.contains(id) && !is_awaited(job.kind())) {
            writes.push_back(write_of(make_task(seen.cluster, job, now_unix_ms)));
        }
    }
    // The change of a volume can take two writes.
    return 2 * edits.size() + writes.size() <= store::kEtcdLimits.writes
               ? writes
               : std::vector<store::Write>();
}

Status TaskRecorder::update(store::Loaded& records, const store::Compare& leads,
                            std::int64_t now_unix_ms) {
    if (records.revision == settled_at_) {
        return {};
    }
    const auto running = TaskStore(store_).running();
    if (!running) {
        return pass(running.error());
    }
    Observation seen;
    seen.revision = records.revision;
    std::swap(seen.cluster, records.cluster);  // a copy of a large cluster would double the memory
    std::swap(seen.statuses, records.statuses);
    Status recorded = record(seen, *running, leads, now_unix_ms);
    std::swap(seen.cluster, records.cluster);
    std::swap(seen.statuses, records.statuses);
    settled_at_ = recorded && running->empty() && unrecorded_.empty() ? records.revision : 0;
    return recorded;
}

/// The tasks were read after the records. Work that is in the records therefore has its task, but a
/// newer task may not have its work there yet.
Status TaskRecorder::record(const Observation& seen, const StoredTasks& running,
                            const store::Compare& leads, std::int64_t now_unix_ms) {
    const std::int64_t now_unix_s = now_unix_ms / 1000;
    const IndexedObservation index(seen);
    auto jobs = jobs_by_id(seen);
    std::vector<store::Compare> compares{leads};
    std::vector<store::Write> writes;
    const auto has_room = [&] { return writes.size() + 2 <= store::kEtcdLimits.writes; };
    bool has_ended = false;
    // Of several tasks with one id, only the newest can have work.
    for (auto stored = running.rbegin(); stored != running.rend(); ++stored) {
        const auto job = jobs.extract(stored->task.id());
        if (stored->mod_revision > seen.revision || !has_room()) {
            continue;
        }
        const v1::Task next = job ? with_progress(stored->task, job.mapped(), now_unix_s)
                                  : concluded(index, stored->task, now_unix_s);
        has_ended |= next.state() != v1::Job::RUNNING;
        if (next.state() != v1::Job::RUNNING ||
            next.saved_unix_s() != stored->task.saved_unix_s()) {
            replace_task(*stored, next, compares, writes);
        }
    }
    const std::set<std::string> earlier = std::exchange(unrecorded_, {});
    for (const auto& [id, job] : jobs) {
        unrecorded_.insert(id);
        if (earlier.contains(id) && has_room()) {
            writes.push_back(write_of(make_task(seen.cluster, job, now_unix_ms)));
        }
    }
    if (const auto written = writes.empty() ? 0 : store_.transact(compares, writes); !written) {
        return pass(written.error());
    }
    if (!has_ended && std::abs(now_unix_s - trimmed_unix_s_) < kTrimIntervalS) {
        return {};
    }
    trimmed_unix_s_ = now_unix_s;
    return TaskStore(store_).trim(now_unix_s);
}

}  // namespace dnvme::daemon
