// SPDX-License-Identifier: Apache-2.0
#include "monitors/dm_watch.h"

#include <chrono>

#include <spdlog/spdlog.h>

namespace dnvme::daemon {

namespace {

/// Errors come in bursts, and the actions of a run also cause events.
constexpr std::chrono::milliseconds kEventsSettle{100};

}  // namespace

Status DmWatch::start() {
    auto opened = sys::DmEvents::open();
    if (!opened) {
        return pass(opened.error());
    }
    events_.emplace(std::move(*opened));
    return watch_.set(events_->fd(), [this] { handle_events(); });
}

/// Rearms before the task probes, so that any later change raises a new event.
void DmWatch::handle_events() {
    if (auto armed = events_->arm(); !armed) {
        spdlog::error("{}", armed.error().message());
        watch_.clear();
        return;
    }
    if (settle_.is_set()) {
        return;
    }
    settle_.set(kEventsSettle, task_);
}

}  // namespace dnvme::daemon
