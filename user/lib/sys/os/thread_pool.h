// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <type_traits>
#include <utility>

namespace dnvme::sys {

/// Starts @p work on another thread immediately; the pool has no size limit. An idle thread is kept
/// for a minute, because creating one costs as much as a typical plan step. An exception from @p
/// work terminates the program. Thread-safe.
void start_in_pool(std::function<void()> work);

/// Like start_in_pool(), but returns a future. Unlike with std::async, the future may be destroyed
/// before @p work ends; @p work must then own everything that it uses.
template <class Work>
auto run_in_pool(Work work) {
    auto task = std::make_shared<std::packaged_task<std::invoke_result_t<Work>()>>(std::move(work));
    auto ended = task->get_future();
    start_in_pool([task] { (*task)(); });
    return ended;
}

}  // namespace dnvme::sys
