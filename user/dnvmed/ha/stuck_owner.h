// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "ha/health_report.h"
#include "model/topology.h"

/// Detects owners that cannot serve although their daemons are online: they wait for a local disk
/// whose I/O cannot be cancelled, or cannot reach their members. Pure. The returned reasons are for
/// display only.
namespace dnvme::daemon {

/// Why @p node could not serve @p volume; not set if it could. The node is isolated, lacks the
/// cluster key or TLS, or has an unresponsive disk. That disk holds a member in use, or blocks the
/// release of a leg of the same multi-active volume.
std::optional<std::string> why_unfit(const model::Topology& topology, HealthReport health,
                                     const v1::Volume& volume, const std::string& node);

/// Whether healthy disks on nodes other than @p node have all data of @p volume.
bool has_all_without(const model::Topology& topology, HealthReport health, const v1::Volume& volume,
                     const std::string& node);

/// Whether the owner of @p top reports that its I/O waits for the unreachable @p leg.
bool misses_leg(const model::Topology& topology, HealthReport health, const v1::Volume& top,
                const v1::Volume& leg);

/// Whether the owner of @p volume waits for a member on @p node, or has recorded it as absent,
/// although its disk is healthy. During a rebuild, the other stale members of the leg do not count.
bool misses_node(const model::Topology& topology, HealthReport health, const v1::Volume& volume,
                 const std::string& node);

/// Whether misses_node() holds and @p node would need a member on the owner's node, so that it
/// could not serve.
bool is_cut_off_from_data(const model::Topology& topology, HealthReport health,
                          const v1::Volume& volume, const std::string& node);

/// Why the node with the legs of @p volume can neither serve nor release them, while another node
/// could serve. Not set if it is not stuck. The cases are:
/// - It waits for a member on an unresponsive disk, and other nodes have all data.
/// - A leg was taken from it for that reason, and its I/O to that leg does not complete.
/// - This is a sibling of such a leg, and the volume above needs that node to make progress.
std::optional<std::string> why_stuck(const model::Topology& topology, HealthReport health,
                                     const v1::Volume& volume);

/// The same for a node that reaches no remote member of some leg, while the remote members have all
/// data. Never set for a multi-active volume, which can always be released.
std::optional<std::string> why_cut_off(const model::Topology& topology, HealthReport health,
                                       const v1::Volume& volume);

}  // namespace dnvme::daemon
