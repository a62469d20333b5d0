// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/client.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::host {

using api::Client;

/// Reconnect every two seconds and never give up, so that I/O waits until the volume is available
/// again (invariant 7).
inline constexpr int kReconnectSeconds = 2;
inline constexpr int kLossSeconds = -1;

/// The file from which the printed `nvme connect` commands read the secret of a host.
inline constexpr auto kHostSecretFile = "/etc/nvme/dnvme.secret";
/// The same for its TLS key.
inline constexpr auto kHostTlsKeyFile = "/etc/nvme/dnvme.psk";

inline constexpr auto kDiscoveryNqn = "nqn.2014-08.org.nvmexpress.discovery";

/// An NVMe/TCP connection from a host to a controller of a volume, or to a discovery controller.
struct Connection {
    std::string volume;
    std::optional<std::uint32_t> controller{};  ///< unset if it is unknown
    std::string address;
    std::uint32_t port = 0;
    std::string subsystem_nqn;
    bool tls = false;
    bool digests = false;    ///< for a new connection without TLS: use header and data digests
    bool live = true;        ///< false while an existing connection is reconnecting
    std::string device{};    ///< of an existing connection, such as "nvme3"
    std::string host_nqn{};  ///< of an existing connection
    std::string model{};     ///< of an existing connection: the model number of the controller
};

/// A connection and the result of an operation on it, such as "connected" or "not connected".
struct ConnectionState {
    Connection connection;
    std::string state;
    bool is_change = false;
};

/// The name in /dev/disk/by-id of the volume with this uuid.
inline std::string device_name(const std::string& uuid) {
    return "nvme-uuid." + uuid;
}

/// The stable path of the block device that a host gets for this volume.
std::string device_on_host(const v1::VolumeView& view);

/// Whether @p host needs no command to use this volume.
inline bool connects_by_itself(const v1::VolumeView& view, const v1::HostInfo& host) {
    return host.is_set_up() && view.replicas().empty();
}

/// Returns the nvme-cli command that connects a host to @p subsystem_nqn through @p portal. If
/// the host authenticates, the command reads the secret from kHostSecretFile.
std::string connect_command(const v1::Portal& portal, const std::string& subsystem_nqn,
                            const v1::HostInfo& host, bool tls = false);
/// Returns the nvme-cli command that gives the kernel of a host its TLS key for @p subsystem_nqn.
/// The command reads kHostTlsKeyFile.
std::string tls_key_command(const std::string& subsystem_nqn, const v1::HostInfo& host);

/// Whether both lead to the same controller over the same portal.
bool same_endpoint(const Connection& a, const Connection& b);
bool contains_endpoint(const std::vector<Connection>& connections, const Connection& wanted);

/// Returns the connections in @p present that lead to a wanted subsystem but match no entry of @p
/// wanted. Their controllers were moved or removed.
std::vector<Connection> obsolete_connections(const std::vector<Connection>& present,
                                             const std::vector<Connection>& wanted);

/// "192.0.2.1:4420, controller 0 of volume v1". Names the subsystem if the volume is unknown.
std::string to_string(const Connection& connection);

/// Returns a connection for every portal of every controller. A host-mirrored volume has none.
std::vector<Connection> connections_to(const v1::VolumeView& view);

/// Returns a connection for every portal of every controller of the volumes in @p names. An empty
/// list selects all volumes attached to the host, except those that are being detached. Errors:
/// not_found (no host has the NQN), precondition (a volume is not attached to the host).
Result<std::vector<Connection>> connections_of(const std::string& host_nqn,
                                               const v1::HostList& hosts,
                                               const v1::VolumeList& volumes,
                                               const std::vector<std::string>& names);
/// Like connections_of(), but also covers detached volumes that still have a connection in @p
/// present. Errors: not_found (a volume does not exist, or the host is unknown and has no
/// connection to any volume).
Result<std::vector<Connection>> connections_to_end(const std::string& host_nqn,
                                                   const v1::HostList& hosts,
                                                   const v1::VolumeList& volumes,
                                                   const std::vector<std::string>& names,
                                                   const std::vector<Connection>& present);

}  // namespace dnvme::host
