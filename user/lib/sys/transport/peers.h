// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "base/result.h"
#include "plan/state/kernel_state.h"

struct mnl_socket;

namespace dnvme::sys {

/// Returns the peers with established TCP connections to the local @p ports, using sock_diag(7).
/// This includes kernel sockets such as those of nvmet. Addresses are in inet_ntop(3) form. An
/// unresponsive peer stays listed until TCP or the protocol above drops it. For several connections
/// from one address, the shortest idle time is used. Errors: not_found (the kernel has no
/// tcp_diag), and errors from the kernel.
Result<plan::Peers> connected_peers(const std::set<std::uint16_t>& ports);

/// Returns all listening TCP sockets, in the form of KernelState::foreign_listeners. Errors: as
/// connected_peers().
Result<std::set<plan::Endpoint>> tcp_listeners();

/// Summarizes the NVMe/TCP queues that have received nothing since their Connect command.
struct Connecting {
    /// The shortest idle time of these queues. The maximum value if there are none.
    std::chrono::milliseconds idle_time = std::chrono::milliseconds::max();
    /// Whether one of these queues is still waiting for the response to its Connect.
    bool is_unanswered = false;
};
/// Returns the summary for each local port that has such queues. The kernel scans all sockets, so a
/// query for one port would cost the same. Errors: as connected_peers().
Result<std::map<std::uint16_t, Connecting>> hosts_connecting();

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
