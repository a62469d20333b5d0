// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>

#include "base/result.h"
#include "plan/actions/batch.h"

namespace dnvme::sys {

/// Callbacks for the execution of a batch. They run on the thread that waits for the batch.
class BatchObserver {
  public:
    BatchObserver() = default;
    BatchObserver(const BatchObserver&) = delete;
    BatchObserver& operator=(const BatchObserver&) = delete;
    virtual ~BatchObserver() = default;
    /// Called before step @p step starts. Returning false skips the step.
    virtual bool may_take(std::size_t step) = 0;
    virtual void took(std::size_t step, const Status& done) = 0;
};

/// Maximum number of steps that run at the same time.
inline constexpr std::size_t kWorkers = 16;

/// Runs the steps of @p batch in parallel, lowest index first. A step starts when all its
/// dependencies have completed, failed or been skipped. @p take is called on any thread; an
/// exception from it terminates the program.
void run_parallel(const plan::Batch& batch, const std::function<Status(std::size_t)>& take,
                  BatchObserver& observer);

}  // namespace dnvme::sys
