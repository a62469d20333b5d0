// SPDX-License-Identifier: Apache-2.0
#include "tasks/runner.h"

#include <algorithm>

namespace dnvme::daemon {

using std::chrono::milliseconds;

TaskRunner::TaskRunner(StateThread& thread, std::function<Schedule()> schedule, Submit submit)
    : schedule_(std::move(schedule)), submit_(std::move(submit)), alarm_(thread) {
    add([this] { return issue_request(); });
}

void TaskRunner::add(Poller poller) {
    pollers_.push_back({.poller = std::move(poller)});
}

void TaskRunner::wake() {
    for (Entry& entry : pollers_) {
        entry.due = Clock::now();
    }
    alarm_.set(milliseconds(0), [this] { run(); });
}

/// A poller may call wake(), which takes precedence over the delay that it returns.
void TaskRunner::run() {
    for (Entry& entry : pollers_) {
        if (entry.due && *entry.due <= Clock::now()) {
            entry.due.reset();
            if (const auto delay = entry.poller(); delay && !entry.due) {
                entry.due = Clock::now() + *delay;
            }
        }
    }
    auto next = Clock::time_point::max();
    for (const Entry& entry : pollers_) {
        next = std::min(next, entry.due.value_or(next));
    }
    if (next != Clock::time_point::max()) {
        alarm_.set(std::max(std::chrono::ceil<milliseconds>(next - Clock::now()), milliseconds(0)),
                   [this] { run(); });
    }
}

/// Issues one request in each turn of the event loop, because held I/O may wait for that thread.
std::optional<milliseconds> TaskRunner::issue_request() {
    std::erase_if(issued_, [](const auto& entry) {
        return entry.second.sink.expired() && entry.second.repeat_at <= Clock::now();
    });
    const Schedule schedule = schedule_();
    for (const auto& [key, planner] : schedule.due) {
        if (!issued_.contains(key)) {
            const auto sink = std::make_shared<QueueSink>(std::make_shared<EventQueue>());
            issued_[key] = {.sink = sink, .repeat_at = Clock::now() + kRepeatPause};
            submit_(planner, sink);
            return milliseconds(0);
        }
    }
    return schedule.due.empty() ? schedule.next : kRepeatPause;
}

}  // namespace dnvme::daemon
