// SPDX-License-Identifier: Apache-2.0
#include "operations/waiting.h"

#include <utility>

namespace dnvme::daemon {

namespace {

/// Polls for timeouts, which no status change reports.
constexpr std::chrono::milliseconds kPollAgain{1000};

}  // namespace

void Waiting::add(Pending pending, std::shared_ptr<QueueSink> sink) {
    requests_.push_back(
        {.pending = std::move(pending), .sink = std::move(sink), .until = Clock::now() + timeout_});
    poll();
}

void Waiting::poll(std::int64_t revision) {
    if (!requests_.empty()) {
        store::Scope scope;
        for (const Request& request : requests_) {
            scope.add(request.pending.scope);
        }
        const auto recent = operations_.load(scope, revision);
        requests_.remove_if(
            [&](Request& request) { return finish(request, recent ? &*recent : nullptr); });
    }
    if (requests_.empty()) {
        alarm_.clear();
    } else {
        alarm_.set(kPollAgain, [this] { poll(); });
    }
}

void Waiting::give_up() {
    for (const Request& request : std::exchange(requests_, {})) {
        request.sink->finish(
            fail(Code::conflict, request.pending.intent.what +
                                     ": dnvmed is stopping (the change is recorded, and "
                                     "the nodes continue to apply it)"));
    }
}

bool Waiting::finish(Request& request, const store::Loaded* recent) {
    const bool late = Clock::now() >= request.until;
    auto result = operations_.poll(request.pending, late, *request.sink, recent);
    if (!result) {
        return false;
    }
    before_end_();
    request.sink->finish(std::move(*result));
    return true;
}

}  // namespace dnvme::daemon
