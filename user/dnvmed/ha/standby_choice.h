// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ha/health_report.h"
#include "model/topology.h"

/// Selects and ranks the candidates for the ownership of a volume. Every failover and switchover
/// chooses its target here. Pure. Controllers are identified by their numbers.
namespace dnvme::daemon {

/// The standbys whose nodes are online and not being evacuated, and that may become the owner now.
std::vector<std::uint32_t> eligible_standbys(const model::Topology& topology, HealthReport health,
                                             const v1::Volume& volume);
/// The eligible standbys whose nodes have no fault that why_unfit() knows. A volume leaves an
/// online owner only for one of these, because it would otherwise move back.
std::vector<std::uint32_t> fit_standbys(const model::Topology& topology, HealthReport health,
                                        const v1::Volume& volume);

/// The best of the controllers in @p able; not set if that is empty. The criteria, in order:
/// 1. Its node is fit to serve the volume (why_unfit()).
/// 2. It has the most connected hosts.
/// 3. It is in the preferred site.
/// 4. Its node has no stale member. A stale member suggests that the node is cut off.
/// 5. It comes first in @p able.
std::optional<std::uint32_t> best_standby(const model::Topology& topology, HealthReport health,
                                          const v1::Volume& volume,
                                          const std::vector<std::uint32_t>& able);

}  // namespace dnvme::daemon
