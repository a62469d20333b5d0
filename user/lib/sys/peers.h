// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "base/result.h"
#include "plan/kernel_state.h"

struct mnl_socket;

namespace dnvme::sys {

/// From where a TCP connection to one of the local @p ports is established, as the kernel's
/// sock_diag(7) tells; those of kernel modules such as nvmet count. Addresses as inet_ntop(3)
/// writes them. A peer that is silent stays until the protocol above, or TCP, gives it up; of
/// several connections from one address the one counts from which something came last. Errors:
/// not_found (the kernel has no tcp_diag), and whatever the kernel says.
Result<plan::Peers> connected_peers(const std::set<std::uint16_t>& ports);

/// All listening TCP sockets of this machine, in the form of KernelState::foreign_listeners.
/// Errors: as above.
Result<std::set<plan::Endpoint>> tcp_listeners();

/// Of the NVMe/TCP queues over which nothing has come after their Connect command.
struct Connecting {
    /// The least; the most there is if there are none.
    std::chrono::milliseconds silence = std::chrono::milliseconds::max();
    /// Whether one of them waits for the answer to it.
    bool is_unanswered = false;
};
/// By local port, of all that have any. The kernel goes through all its sockets, for one port as
/// for all. Errors: as above.
Result<std::map<std::uint16_t, Connecting>> hosts_connecting();

/// Ends the TCP connections of this machine to @p there at once, as a reset from there would; also
/// those of kernel modules. The same errors.
Status abort_connections(const plan::Endpoint& there);

/// TCP connections of this machine as they end. The kernel tells of each when it frees the socket,
/// while it has tcp_diag: at once after a reset, and of one that it closes towards a silent peer
/// only when TCP has given up.
class Hangups {
  public:
    /// Errors: whatever the kernel says.
    static Result<Hangups> open();

    /// Readable while there is something to take.
    [[nodiscard]] int fd() const;
    /// Those to the local @p ports that have ended since the last call. Does not wait. Of very many
    /// at once some are lost.
    plan::Peers take(const std::set<std::uint16_t>& ports);

  private:
    explicit Hangups(std::shared_ptr<mnl_socket> socket) : socket_(std::move(socket)) {}

    std::shared_ptr<mnl_socket> socket_;
};

}  // namespace dnvme::sys
