// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::ctl {

/// How a host connects: a target that does not answer is tried again every two seconds. Nobody
/// gives up for the user: I/O waits until the volume is back (L7).
inline constexpr int kReconnectSeconds = 2;
inline constexpr int kLossSeconds = -1;

/// A way from a host to a controller of a volume, over NVMe/TCP.
struct Connection {
    std::string volume;
    std::uint32_t controller = 0;
    std::string address;
    std::uint32_t port = 0;
    std::string subsystem_nqn;
    bool live = true;  ///< of one that is there: false while it is tried again
};

/// What became of one: "connected", "connected already", "disconnected" or "not connected".
struct ConnectionState {
    Connection connection;
    std::string state;
};

/// Whether both lead to the same controller over the same portal.
bool same_way(const Connection& a, const Connection& b);
bool contains_way(const std::vector<Connection>& connections, const Connection& wanted);

/// Those of @p present that lead to the subsystem of a @p wanted one, but not as any of these does:
/// its controller has moved, or is no more.
std::vector<Connection> other_ways(const std::vector<Connection>& present,
                                   const std::vector<Connection>& wanted);

/// "192.0.2.1:4420, controller 0 of volume v1".
std::string to_string(const Connection& connection);

/// What the host with this NQN may connect to: all portals of all controllers of the volumes called
/// @p names, or of all that it is attached to if there are none. Pure. Errors: not_found (no host
/// has the NQN), precondition (a volume is not attached to it).
Result<std::vector<Connection>> connections_of(const std::string& host_nqn,
                                               const v1::HostList& hosts,
                                               const v1::VolumeList& volumes,
                                               const std::vector<std::string>& names);
/// The same for who disconnects: also of volumes that are not attached any more, and to which one
/// of @p present leads. Errors: not_found (there is no such volume; or no host has the
/// NQN, and nothing leads to any volume).
Result<std::vector<Connection>> connections_to_end(const std::string& host_nqn,
                                                   const v1::HostList& hosts,
                                                   const v1::VolumeList& volumes,
                                                   const std::vector<std::string>& names,
                                                   const std::vector<Connection>& present);

}  // namespace dnvme::ctl
