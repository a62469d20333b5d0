// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/api.pb.h"

namespace dnvme::ctl {

/// The API responses from which the metrics are computed.
struct Readings {
    v1::ClusterStatus status;
    v1::DiskList disks;
    v1::VolumeList volumes;
    v1::SnapshotList snapshots;
    v1::JobList jobs;
};

/// Formats @p readings in the Prometheus text exposition format, version 0.0.4.
std::string metrics(const Readings& readings);

}  // namespace dnvme::ctl
