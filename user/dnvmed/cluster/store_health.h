// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "store/forwarding.h"

namespace dnvme::daemon {

/// Tracks whether the store is reachable, from the results of all calls to it. Thread-safe.
class StoreHealth {
  public:
    struct Outage {
        std::int64_t since_unix_s = 0;
        std::string why;
    };

    /// @p words names the store in messages. @p recovered runs in the thread that detects the end
    /// of an outage. If the optional @p cause returns a text, that replaces Outage::why.
    StoreHealth(std::string words, std::function<void()> recovered,
                std::function<std::string()> cause = {})
        : words_(std::move(words)), recovered_(std::move(recovered)), cause_(std::move(cause)) {}

    void note(const Error& error);
    void note_answer();
    [[nodiscard]] std::optional<Outage> outage();
    /// Returns Code::unavailable with the store's name and the start and cause of the outage. Call
    /// this only during an outage.
    [[nodiscard]] Error error();

  private:
    const std::string words_;
    const std::function<void()> recovered_;
    const std::function<std::string()> cause_;
    Mutex mutex_;
    std::optional<Outage> outage_ DNVME_GUARDED_BY(mutex_);
};

/// Reports the result of each store call to a StoreHealth. Thread-safe if the wrapped store is.
class ObservedStore : public store::ForwardingStore {
  public:
    /// A list call fails if its revision is lower than that of an earlier one. @p replaced then
    /// runs in the calling thread.
    ObservedStore(Store& below, StoreHealth& health, std::function<void(const Error&)> replaced)
        : ForwardingStore(below), health_(health), replaced_(std::move(replaced)) {}

    Result<store::Snapshot> list_at_least(const std::string& prefix,
                                          std::int64_t revision) override;
    Result<store::Delta> changes_after(std::uint64_t position, std::int64_t revision) override;
    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override;
    Result<store::LeaseId> grant(std::chrono::seconds ttl) override;
    Status keep_alive(store::LeaseId lease) override;
    Status revoke(store::LeaseId lease) override;

  private:
    template <class T>
    Result<T> noted(Result<T> answer);
    template <class Read>
    auto read_at_least(std::int64_t revision, const Read& read) -> decltype(read(revision));

    StoreHealth& health_;
    const std::function<void(const Error&)> replaced_;
    std::atomic<std::int64_t> listed_ = 0;  ///< revision of a recently completed list call
};

/// Fails calls at once during a known outage, for callers that must not block. Other users of the
/// store detect the recovery. Thread-safe if the wrapped store is.
class FailFastStore : public store::ForwardingStore {
  public:
    FailFastStore(Store& below, StoreHealth& health) : ForwardingStore(below), health_(health) {}

    Result<store::Snapshot> list_at_least(const std::string& prefix,
                                          std::int64_t revision) override;
    Result<store::Delta> changes_after(std::uint64_t position, std::int64_t revision) override;
    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override;

  private:
    template <class T>
    Result<T> in_words(Result<T> answer);

    StoreHealth& health_;
};

}  // namespace dnvme::daemon
