// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "plan/state/kernel_state.h"

/// Selects the open portal of a controller. Pure.
///
/// Hosts connect to a controller through all portals of its node. A stock host that loses one path
/// immediately retries its in-flight writes on another, and the target does not order the two
/// copies (invariant 6). Therefore only one portal is open at a time, and the others report
/// "inaccessible".
namespace dnvme::plan {

/// Whether any member's gate holds I/O. Removing a port would block on that I/O.
bool holds_io(const KernelState& actual);

/// Whether an interface has the port's address. True if that is unknown.
bool has_address(const NvmetPort& port, const KernelState& actual);

/// Returns the addresses of the hosts that are connected to the port. Empty if unknown.
std::set<std::string> hosts_at(const NvmetPort& port, const KernelState& actual);

/// Whether no port has received any data for several seconds. False if unknown.
bool are_all_peers_silent(const KernelState& actual);

/// Returns the index of the port to open among the @p ports of one controller (one per portal).
/// Among the ports whose address exists, this is the currently open one or else the first, unless
/// strictly more hosts are connected to another. The choice does not change while holds_io().
/// Precondition: @p ports is not empty.
std::size_t open_portal(const std::vector<NvmetPort>& ports, const KernelState& actual);

/// Whether open_portal() would switch any controller away from its currently open port.
bool has_better_portal(const KernelState& actual);

/// Describes why other software prevents @p port from listening. Empty if the port is available.
std::string why_busy(const NvmetPort& port, const KernelState& actual);

/// Returns the port offsets for which why_busy() is not empty on some portal of @p node. @p
/// first_id is Settings::port_id.
std::set<std::uint32_t> busy_port_offsets(const v1::Node& node, std::uint16_t first_id,
                                          const KernelState& actual);

/// Returns the port for @p offset on portal number @p portal of a node, without any subsystem.
NvmetPort port_at(const v1::Portal& where, std::uint32_t portal, std::uint16_t first_id,
                  std::uint32_t offset);

/// Returns the TCP ports of all nvmet ports in @p state.
std::set<std::uint16_t> services_of(const KernelState& state);

}  // namespace dnvme::plan
