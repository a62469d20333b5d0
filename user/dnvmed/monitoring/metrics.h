// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <prometheus/metric_family.h>

#include "dnvme/v1/api.pb.h"
#include "dnvme/v1/monitoring.pb.h"

/// Converts the views of the API to metrics. Documentation/reference/metrics.md lists them. Pure.
namespace dnvme::daemon {

using MetricFamilies = std::vector<prometheus::MetricFamily>;

struct NodeReadings {
    bool is_store_reachable = false;
    std::int64_t observed_unix_ms = 0;  ///< 0: not yet
    v1::NodeIo io;
    std::size_t discovery_connections = 0;
};

struct ClusterReadings {
    v1::ClusterStatus status;
    // These are empty while the store is unreachable.
    v1::DiskList disks{};
    v1::VolumeList volumes{};
    v1::SnapshotList snapshots{};
    v1::JobList jobs{};
};

/// Metrics without samples are omitted.
MetricFamilies make_metrics(const NodeReadings& node,
                            const std::optional<ClusterReadings>& cluster);

/// The text format of Prometheus.
std::string metrics_text(const MetricFamilies& families);

}  // namespace dnvme::daemon
