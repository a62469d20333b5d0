// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "agent/agent.h"
#include "tasks/task_store.h"

/// The jobs that the API shows: the stored tasks, brought up to date with an observation, and the
/// work that has no task yet. The tasks must be read before the observation. Pure.
namespace dnvme::daemon {

/// Errors: invalid.
Result<v1::JobList> list_jobs(const Observation& seen, const StoredTasks& tasks,
                              const v1::ListJobsRequest& request);

/// The beginning of the ids of the tasks that find_jobs() needs for @p id. Errors: invalid.
Result<std::string> prefix_of_job(const std::string& id);
/// The records that find_jobs() needs.
store::Scope scope_of_job(const std::string& id);
/// The answer of WaitJob for the v1::Job::id @p id. Precondition: prefix_of_job() accepts it.
/// Errors: not_found, conflict (the state of the job is unknown).
Result<v1::JobList> find_jobs(const Observation& seen, const StoredTasks& tasks,
                              const std::string& id);

}  // namespace dnvme::daemon
