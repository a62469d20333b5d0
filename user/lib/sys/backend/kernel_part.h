// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "plan/state/kernel_state.h"

/// Divides a KernelState by the ids in the names of its objects. Pure.
namespace dnvme::sys {

/// The ids of some devices, subsystems, ports, connections, TLS keys and heads over legs. An id is
/// the uuid in the name of an object. Objects without one use id_of_nqn() or id_of_port().
///
/// Everything else in a KernelState is *node-wide* and belongs to every part, such as the nvmet
/// hosts, the modules and the heads that the user created.
using KernelPart = std::set<std::string>;

std::string id_of_device(const std::string& dm_uuid);
std::string id_of_nqn(const std::string& nqn);
std::string id_of_port(std::uint16_t port);

/// Returns the objects of @p part and the node-wide state.
plan::KernelState select_part(const plan::KernelState& state, const KernelPart& part);
/// Replaces the objects of @p part and the node-wide state in @p state by those of @p selected.
void replace_part(plan::KernelState& state, const KernelPart& part, plan::KernelState selected);

/// The ids of the objects in @p state. Omits ports without a subsystem, and the connections of
/// other software. @p node_nqn is the host NQN of this node.
KernelPart object_ids(const plan::KernelState& state, const std::string& node_nqn);
/// The ids to which the tables, namespaces and ports in @p state refer.
KernelPart referenced_ids(const plan::KernelState& state);

}  // namespace dnvme::sys
