// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

/// The interface to /dev/nvmet-mpath-ext-queues; see Documentation/reference/nvme-mpath-ext.rst.
namespace dnvme::sys {

/// Identifies a TCP connection to a local port.
struct QueueId {
    std::uint16_t service = 0;  ///< the local port
    std::string host;           ///< in the form of model::canonical_address()
    std::uint16_t host_port = 0;

    auto operator<=>(const QueueId&) const = default;
};

/// The progress of the controller to which a queue belongs.
enum class QueuePhase {
    waiting,     ///< the target delays a response until the host's previous connection has ended
    connecting,  ///< the host is setting the controller up
    live,
};

/// The NVMe/TCP queues of the hosts that have authenticated, or need not. Every other connection
/// to an export may be a stranger's. nullopt if the two kinds cannot be distinguished.
using TrustedQueues = std::optional<std::map<QueueId, QueuePhase>>;

/// Returns nullopt if nvmet-mpath-ext is missing or too old, or was loaded after a host connected.
TrustedQueues trusted_queues();

/// Parses the content of the device.
TrustedQueues parse_trusted_queues(const std::string& text);

}  // namespace dnvme::sys
