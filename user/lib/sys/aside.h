// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <type_traits>
#include <utility>

namespace dnvme::sys {

/// Begins @p work on another thread at once, however much is under way. A thread that is done waits
/// a minute for more: to make and end one costs as much as many a step of a plan. What @p work
/// throws ends the program. For any thread.
void start_aside(std::function<void()> work);

/// The same with a result. Unlike that of std::async, the future can be let go of before @p work
/// has ended, which then has to own all that it refers to.
template <class Work>
auto run_aside(Work work) {
    auto task = std::make_shared<std::packaged_task<std::invoke_result_t<Work>()>>(std::move(work));
    auto ended = task->get_future();
    start_aside([task] { (*task)(); });
    return ended;
}

}  // namespace dnvme::sys
