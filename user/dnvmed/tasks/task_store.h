// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "dnvme/v1/tasks.pb.h"
#include "store/batches.h"

namespace dnvme::daemon {

struct StoredTask {
    v1::Task task;
    std::int64_t mod_revision = 0;
};
/// Ordered by id, and then by age.
using StoredTasks = std::vector<StoredTask>;

/// The write that stores @p task under the key for its state. Pure.
store::Write write_of(const v1::Task& task);

/// Adds to a transaction the replacement of the running task @p before by @p after, which may have
/// ended. Pure.
void replace_task(const StoredTask& before, const v1::Task& after,
                  std::vector<store::Compare>& compares, std::vector<store::Write>& writes);

/// Reads and writes tasks. They are notes of the store, so earlier releases ignore them, and
/// backups omit them. Thread-safe. All methods have the errors of store::Store.
class TaskStore {
  public:
    /// The number of ended tasks of each kind that are kept, and for how long, in seconds.
    static constexpr std::size_t kMostKept = 200;
    static constexpr std::int64_t kKeptS = std::int64_t{7} * 24 * 3600;

    explicit TaskStore(store::Store& store) : store_(store) {}

    /// Return the running tasks, or all tasks, whose ids begin with @p prefix.
    [[nodiscard]] Result<StoredTasks> running(const std::string& prefix = "") const;
    [[nodiscard]] Result<StoredTasks> all(const std::string& prefix = "") const;

    /// Stores @p task in place of any other state of it.
    [[nodiscard]] Status save(const v1::Task& task) const;
    /// Changes the running task with this id, and returns it. Errors: not_found, conflict.
    [[nodiscard]] Result<v1::Task> edit(const std::string& id,
                                        const std::function<void(v1::Task&)>& change) const;
    /// Deletes the ended tasks that exceed the limits above.
    [[nodiscard]] Status trim(std::int64_t now_unix_s) const;

  private:
    [[nodiscard]] Result<StoredTasks> list(const std::string& prefix) const;

    store::Store& store_;
};

}  // namespace dnvme::daemon
