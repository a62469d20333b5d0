// SPDX-License-Identifier: Apache-2.0
#include "cluster/store_health.h"

#include <algorithm>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"

namespace dnvme::daemon {

namespace {

constexpr const char* kUnansweredWrite = "a write got no answer";

}  // namespace

void StoreHealth::note(const Error& error) {
    if (error.code() != Code::unavailable && error.code() != Code::unknown) {
        note_answer();
        return;
    }
    MutexLock lock(mutex_);
    if (!outage_) {
        spdlog::error("{} does not answer; the kernel devices remain and continue to serve I/O: {}",
                      words_, error.message());
        outage_ = Outage{.since_unix_s = unix_now(), .why = kUnansweredWrite};
    }
    // Replace the reason, because it is shown to other requests, for which the unknown outcome of
    // this write is irrelevant.
    if (error.code() == Code::unavailable && outage_->why == kUnansweredWrite) {
        outage_->why = error.message();
    }
}

void StoreHealth::note_answer() {
    {
        MutexLock lock(mutex_);
        if (!outage_) {
            return;
        }
        outage_.reset();
    }
    spdlog::info("{} answers again", words_);
    recovered_();
}

std::optional<StoreHealth::Outage> StoreHealth::outage() {
    std::optional<Outage> outage;
    {
        MutexLock lock(mutex_);
        outage = outage_;
    }
    if (std::string cause = outage && cause_ ? cause_() : ""; !cause.empty()) {
        outage->why = std::move(cause);
    }
    return outage;
}

Error StoreHealth::error() {
    const Outage outage = this->outage().value_or(Outage{unix_now(), "it answers again"});
    return {Code::unavailable, fmt::format("{} has not answered since {}: {}", words_,
                                           time_words(outage.since_unix_s), outage.why)};
}

template <class T>
Result<T> ObservedStore::noted(Result<T> answer) {
    if (answer) {
        health_.note_answer();
    } else {
        health_.note(answer.error());
    }
    return answer;
}

template <class Read>
auto ObservedStore::read_at_least(std::int64_t revision, const Read& read)
    -> decltype(read(revision)) {
    const std::int64_t before = listed_;
    auto snapshot = noted(read(std::max(revision, before)));
    if (snapshot && snapshot->revision < before) {
        const Error why(Code::precondition,
                        fmt::format("the store was at revision {} and is now at {}: it was "
                                    "replaced, and dnvmed must restart",
                                    before, snapshot->revision));
        replaced_(why);
        return pass(why);
    }
    if (snapshot) {
        listed_ = snapshot->revision;
    }
    return snapshot;
}

Result<store::Snapshot> ObservedStore::list_at_least(const std::string& prefix,
                                                     std::int64_t revision) {
    return read_at_least(
        revision, [&](std::int64_t at) { return ForwardingStore::list_at_least(prefix, at); });
}

Result<store::Delta> ObservedStore::changes_after(std::uint64_t position, std::int64_t revision) {
    return read_at_least(
        revision, [&](std::int64_t at) { return ForwardingStore::changes_after(position, at); });
}

Result<std::int64_t> ObservedStore::transact(const std::vector<store::Compare>& compares,
                                             const std::vector<store::Write>& writes) {
    return noted(ForwardingStore::transact(compares, writes));
}

Result<store::LeaseId> ObservedStore::grant(std::chrono::seconds ttl) {
    return noted(ForwardingStore::grant(ttl));
}

Status ObservedStore::keep_alive(store::LeaseId lease) {
    return noted(ForwardingStore::keep_alive(lease));
}

Status ObservedStore::revoke(store::LeaseId lease) {
    return noted(ForwardingStore::revoke(lease));
}

template <class T>
Result<T> FailFastStore::in_words(Result<T> answer) {
    if (!answer && answer.error().code() == Code::unavailable) {
        return tl::unexpected(health_.error());
    }
    return answer;
}

Result<store::Snapshot> FailFastStore::list_at_least(const std::string& prefix,
                                                     std::int64_t revision) {
    if (health_.outage()) {
        return tl::unexpected(health_.error());
    }
    return in_words(ForwardingStore::list_at_least(prefix, revision));
}

Result<store::Delta> FailFastStore::changes_after(std::uint64_t position, std::int64_t revision) {
    if (health_.outage()) {
        return tl::unexpected(health_.error());
    }
    return in_words(ForwardingStore::changes_after(position, revision));
}

Result<std::int64_t> FailFastStore::transact(const std::vector<store::Compare>& compares,
                                             const std::vector<store::Write>& writes) {
    if (health_.outage()) {
        return tl::unexpected(health_.error());
    }
    return in_words(ForwardingStore::transact(compares, writes));
}

}  // namespace dnvme::daemon
