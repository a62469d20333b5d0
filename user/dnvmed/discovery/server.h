// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "base/fd.h"
#include "base/mutex.h"
#include "base/result.h"
#include "discovery/controller.h"

namespace dnvme::daemon::discovery {

/// Serves discovery connections in a thread of its own. Thread-safe.
class Server {
  public:
    /// Runs in the thread of the server. It is list_paths() for the current records.
    using Lookup = std::function<Result<Listings>(const std::set<std::string>& host_nqns)>;

    struct Limits {
        /// A connection takes at most 48 KiB of memory, and 128 KiB of socket buffers.
        std::size_t connections = 1024;
        std::size_t connections_per_address = 32;
        /// A host's listing is checked this long after its last change, and then at doubling
        /// intervals. While the host lacks a path, each check repeats the change notice.
        std::chrono::milliseconds first_check{2000};
        std::chrono::milliseconds longest_check{30000};
    };

    Server(Lookup lookup, Limits limits);
    ~Server();

    /// Listens on exactly these addresses, which need not be configured yet. Existing connections
    /// remain.
    void listen_on(const std::set<std::string>& addresses, std::uint16_t port);
    /// The result of the last listen_on(). Errors: those of bind(2); the other addresses are served
    /// nevertheless.
    [[nodiscard]] Status listening() const;
    /// Checks the listings of these hosts in the background.
    void refresh(const AffectedHosts& hosts);

    /// The number of open connections.
    [[nodiscard]] std::size_t connections() const { return count_; }

  private:
    using Clock = std::chrono::steady_clock;
    struct Connection {
        Fd socket;
        std::string peer;  ///< the address
        Controller controller;
        Clock::time_point deadline;
    };
    /// An NQN that has a connection.
    struct Host {
        std::shared_ptr<const Log> log;
        bool is_registered = false;
        std::string service_state{};
        std::chrono::milliseconds interval{};
        Clock::time_point next_check{};
    };

    void wake();
    void run(const std::stop_token& stop);
    void wait_and_serve();
    void accept_from(const Fd& listener);
    bool make_room(const std::string& peer);
    /// Returns false if the connection has ended.
    static bool serve(Connection& connection);
    std::shared_ptr<const Log> find_log(const std::string& nqn);
    std::set<std::string> take_due_hosts();
    void check_hosts();
    /// Returns whether the host must be notified.
    bool update(Host& host, const Listings& listings, const std::string& nqn);

    const Lookup lookup_;
    const Limits limits_;
    const Fd wakeup_;
    std::atomic<std::size_t> count_ = 0;

    mutable Mutex mutex_;
    Status listening_ DNVME_GUARDED_BY(mutex_);
    std::map<std::string, std::shared_ptr<const Fd>> listeners_ DNVME_GUARDED_BY(mutex_);
    AffectedHosts stale_ DNVME_GUARDED_BY(mutex_);

    // Only the thread uses these.
    std::list<Connection> connections_;  ///< oldest first
    std::map<std::string, Host> hosts_;
    std::uint64_t generation_;
    std::uint16_t last_id_ = 0;
    std::jthread thread_;
};

}  // namespace dnvme::daemon::discovery
