// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "base/result.h"
#include "plan/state/kernel_state.h"
#include "sys/transport/queues.h"

struct mnl_socket;

namespace dnvme::sys {

/// Returns the peers with established TCP connections to the local @p ports, using sock_diag(7).
/// This includes kernel sockets such as those of nvmet. Addresses are in inet_ntop(3) form. An
/// unresponsive peer stays listed until TCP or the protocol above drops it. For several connections
/// from one address, the shortest idle time is used. If @p trusted is known, only its connections
/// count, so that a stranger cannot influence the choice of a portal or an owner. Errors: not_found
/// (the kernel has no tcp_diag), and errors from the kernel.
Result<plan::Peers> connected_peers(const std::set<std::uint16_t>& ports,
                                    const TrustedQueues& trusted);

/// Returns all listening TCP sockets, in the form of KernelState::foreign_listeners. Errors: as
/// connected_peers().
Result<std::set<plan::Endpoint>> tcp_listeners();

/// Summarizes the connections to one port that belong to no live controller.
struct Connecting {
    /// The shortest idle time of the trusted ones. The maximum value if there are none.
    std::chrono::milliseconds idle_time = std::chrono::milliseconds::max();
    /// Whether one of them is in QueuePhase::waiting.
    bool is_unanswered = false;
    /// The same time for the others: hosts that have not authenticated yet, and strangers.
    std::chrono::milliseconds unidentified_idle_time = std::chrono::milliseconds::max();
};
/// Returns the summary for each local port that has such connections. The kernel scans all sockets,
/// so a query for one port would cost the same. Errors: as connected_peers().
Result<std::map<std::uint16_t, Connecting>> hosts_connecting(const TrustedQueues& trusted);

/// Summarizes all established TCP connections between this machine and one address.
struct PeerActivity {
    /// The time since the last data or acknowledgement on any connection.
    std::chrono::milliseconds idle_time = std::chrono::milliseconds::max();
    /// The highest number of consecutive retransmission timeouts on one connection.
    unsigned retransmits = 0;
};
/// By remote address, in inet_ntop(3) form.
using PeerActivities = std::map<std::string, PeerActivity>;
/// Errors: as connected_peers().
Result<PeerActivities> peer_activities();

/// Aborts all TCP connections to @p there, including kernel sockets, as if the peer had reset them.
/// Errors: as connected_peers().
Status abort_connections(const plan::Endpoint& there);

/// Reports closed TCP connections; requires tcp_diag. The kernel reports a connection when it frees
/// the socket. That is immediate after a reset, but with an unresponsive peer it happens only when
/// TCP times out.
class Hangups {
  public:
    /// Errors: those of the kernel.
    static Result<Hangups> open();

    /// Readable while take() has something to return.
    [[nodiscard]] int fd() const;
    /// Returns the connections to the local @p ports that have closed since the last call. Does not
    /// block. Some are lost if very many close at once.
    plan::Peers take(const std::set<std::uint16_t>& ports);

  private:
    explicit Hangups(std::shared_ptr<mnl_socket> socket) : socket_(std::move(socket)) {}

    std::shared_ptr<mnl_socket> socket_;
};

}  // namespace dnvme::sys
