// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <thread>

#include "base/result.h"
#include "dnvme/v1/relay.pb.h"
#include "presence.h"
#include "store/store.h"

namespace dnvme::daemon {

/// What hands @p request to the daemon of @p node, for as long as @p lease lasts.
store::Write request_for(const std::string& node, v1::RelayedRequest request, store::LeaseId lease);

/// Hands requests on to the daemon whose machine they are for, and carries out what others hand to
/// this one, one after the other, in a thread of its own.
///
/// A request is a key of the store that the daemon asked takes away before it begins: it is carried
/// out once, or, if that daemon ends meanwhile, who asked is told that nobody knows.
class Relay {
  public:
    /// Carries a request out on this machine.
    using Worker = std::function<v1::RelayedAnswer(const v1::RelayedRequest& request)>;

    Relay(store::Store& store, Presence& presence, std::string node, Worker worker)
        : store_(store), presence_(presence), node_(std::move(node)), worker_(std::move(worker)) {}
    Relay(const Relay&) = delete;
    Relay& operator=(const Relay&) = delete;
    ~Relay();

    void start();

    /// Waits for the answer of the daemon of @p node. Any thread but the state thread.
    /// Errors: precondition (it does not run), unknown (it ended, or @p waits said that nobody
    /// waits any more, before there was an answer), and those of the store.
    Result<v1::RelayedAnswer> ask(const std::string& node, v1::RelayedRequest request,
                                  const std::function<bool()>& waits);

  private:
    void run();
    bool serve_all(const store::Snapshot& asked);
    bool serve(const store::Entry& entry);
    void answer(const std::string& key, const v1::RelayedRequest& request,
                const v1::RelayedAnswer& answer);
    void wait_for_more(std::int64_t from);
    Result<std::string> instance_of(const std::string& node);
    Result<v1::RelayedAnswer> wait_for_answer(const std::string& node, const std::string& instance,
                                              const std::string& key,
                                              const std::function<bool()>& waits);

    store::Store& store_;
    Presence& presence_;
    const std::string node_;
    const Worker worker_;
    std::atomic<bool> stop_ = false;
    std::thread thread_;
};

}  // namespace dnvme::daemon
