// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "plan/kernel_state.h"

/// A node may have several portals, and hosts are connected to a controller through all of them. A
/// stock host that loses one sends again at once, through another, what was in flight there, and
/// nothing in the target orders the two copies (L6). So one portal of a controller is open at a
/// time, and the others say "inaccessible". Pure.
namespace dnvme::plan {

/// Whether the gate of some member does. The kernel would wait for that when it removes a port.
bool holds_io(const KernelState& actual);

/// Whether an interface has the address of the port, or that is not known.
bool has_address(const NvmetPort& port, const KernelState& actual);

/// Addresses from where somebody is connected to the port; none, too, if that is not known.
std::set<std::string> hosts_at(const NvmetPort& port, const KernelState& actual);

/// Whether nothing has come to any port for some seconds. False if that is not known.
bool hears_nobody(const KernelState& actual);

/// Which of the @p ports of one controller, one for each portal, is to be open: of those that have
/// their address the one that is, or the first, unless strictly more hosts are connected through
/// another. It does not change while holds_io(). Precondition: there is one.
std::size_t open_portal(const std::vector<NvmetPort>& ports, const KernelState& actual);

/// Whether that is another one than now for some controller of which one is open.
bool has_better_portal(const KernelState& actual);

/// Why other software keeps @p port from listening, such as "another program listens on ...".
/// Empty if nothing does.
std::string why_busy(const NvmetPort& port, const KernelState& actual);

/// The port offsets for which why_busy() is not empty on one of the portals of @p node.
/// @p first_id: as Settings::port_id.
std::set<std::uint32_t> busy_port_offsets(const v1::Node& node, std::uint16_t first_id,
                                          const KernelState& actual);

/// The port for @p offset on portal number @p portal of a node, without any subsystem.
NvmetPort port_at(const v1::Portal& where, std::uint32_t portal, std::uint16_t first_id,
                  std::uint32_t offset);

/// The TCP ports of all its nvmet ports.
std::set<std::uint16_t> services_of(const KernelState& state);

}  // namespace dnvme::plan
