// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "agent/found_disks.h"
#include "model/cluster.h"
#include "plan/state/kernel_state.h"

namespace dnvme::daemon {

/// Detects a daemon that runs with the wrong node name or the wrong store. Such a daemon would
/// treat every device in the kernel as a leftover and remove it. The check uses the kernel state
/// and the disk labels, so it also works when /var/lib/dnvme is lost. Pure.
///
/// @p was_member is true if this daemon has seen the record of @p node before. A missing record
/// then means that the node was deleted.
/// @return the problem and its remedy; empty if the kernel may be reconciled.
std::string identity_mismatch(const model::Cluster& cluster, const std::string& node,
                              const FoundDisks& disks, const plan::KernelState& kernel,
                              bool was_member);

}  // namespace dnvme::daemon
