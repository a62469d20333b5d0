// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "agent/agent.h"
#include "cluster/store_health.h"
#include "dnvme/v1/api.pb.h"
#include "runtime/config.h"

/// The store section of the cluster status. Pure, like all functions in this file.
namespace dnvme::daemon {

v1::StoreView view_store(const StoreConfig& config,
                         const std::optional<StoreHealth::Outage>& outage);

/// Adds the nodes, the unhealthy volumes and the results of all health checks to @p status, whose
/// store is already filled in. @p current is false if the store could not be read; then only this
/// node and its volumes are examined.
void add_seen(const Observation& seen, bool current, v1::ClusterStatus& status);

/// Adds the problems with the configuration and the heads of this node to its @p status.
void add_local_problems(const Config& config, const Observation& seen, v1::NodeStatus& status);

}  // namespace dnvme::daemon
