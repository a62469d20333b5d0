// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "dnvme/v1/tasks.pb.h"
#include "operations/intent.h"
#include "status/indexed_observation.h"

/// What differs between the kinds of task: how they end, and how they are cancelled. Pure.
namespace dnvme::daemon {

/// Whether the client moves the data. The task of such a job is its only record.
inline bool is_transfer(v1::Job::Kind kind) {
    return kind == v1::Job::EXPORT || kind == v1::Job::IMPORT;
}

/// Returns a running task for @p job.
v1::Task make_task(const model::Cluster& cluster, const v1::Job& job, std::int64_t now_unix_ms);

/// Returns @p task in the final @p state. @p text becomes its result, or the error of a failure.
v1::Task with_end(v1::Task task, v1::Job::State state, const std::string& text,
                  std::int64_t now_unix_s);

/// Returns @p task with its result, or unchanged if its end is not certain. Precondition: the
/// records are not older than the task, and list_jobs() does not find its work in them.
v1::Task concluded(const IndexedObservation& index, const v1::Task& task, std::int64_t now_unix_s);

/// Whether jobs of this kind cannot be found for the volume with this uuid at present, because only
/// a node that serves the volume knows them.
bool is_job_hidden(const IndexedObservation& index, v1::Job::Kind kind, const std::string& uuid);

/// Cancels the work of @p job, which is not a transfer. Errors: precondition (it is not safe to
/// cancel, or not running), not_found.
Result<Intent> cancel_job(const Context& context, const v1::Job& job);

}  // namespace dnvme::daemon
