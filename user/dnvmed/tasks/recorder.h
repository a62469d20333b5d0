// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "operations/intent.h"
#include "store/records.h"
#include "tasks/task_store.h"

/// Keeps the stored tasks in step with the work that the records and the statuses show.
namespace dnvme::daemon {

/// The tasks for the background work that @p edits start, to be written together with them. Empty
/// if they do not fit into that transaction. Pure.
std::vector<store::Write> tasks_started_by(const Context& context, const std::vector<Edit>& edits,
                                           std::int64_t now_unix_ms);

/// Runs in the leader. It stores the progress and the end of each task, and creates a task for work
/// that has none in two consecutive updates. Not thread-safe.
class TaskRecorder {
  public:
    /// The pause between updates.
    static constexpr std::chrono::seconds kPeriod{2};

    explicit TaskRecorder(store::Store& store) : store_(store) {}

    /// @p records have all volumes. They are borrowed, and unchanged on return. Writes only while
    /// @p leads holds. Errors: those of store::Store.
    Status update(store::Loaded& records, const store::Compare& leads, std::int64_t now_unix_ms);

  private:
    Status record(const Observation& seen, const StoredTasks& running, const store::Compare& leads,
                  std::int64_t now_unix_ms);

    store::Store& store_;
    std::set<std::string> unrecorded_;  ///< ids of the jobs without a task in the last update
    std::int64_t settled_at_ = 0;       ///< revision at which there was no job and no task
    std::int64_t trimmed_unix_s_ = 0;
};

}  // namespace dnvme::daemon
