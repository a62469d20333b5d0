// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "found_disks.h"
#include "model/cluster.h"
#include "plan/kernel_state.h"

namespace dnvme::daemon {

/// Detects a daemon that runs with the wrong node name or the wrong store. Such a daemon would take
/// every device in the kernel for a leftover and remove it. The evidence is the kernel and the disk
/// labels, so the check also works when /var/lib/dnvme is lost. Pure.
///
/// @p was_member: this daemon has seen the record of @p node before, so a missing record means that
/// the node was deleted.
/// @return what is wrong and what to do; empty if the kernel may be reconciled.
std::string identity_mismatch(const model::Cluster& cluster, const std::string& node,
                              const FoundDisks& disks, const plan::KernelState& kernel,
                              bool was_member);

}  // namespace dnvme::daemon
