// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"
#include "status/indexed_observation.h"

/// The API views of objects. A view has the record, the current state and any problem. Pure.
namespace dnvme::daemon {

v1::NodeView view_node(const IndexedObservation& index, const v1::Node& node);
v1::DiskView view_disk(const IndexedObservation& index, const v1::Disk& disk);
v1::VolumeView view_volume(const IndexedObservation& index, const v1::Volume& volume);
v1::HeadView view_head(const Observation& seen, const v1::Head& head);
v1::HostView view_host(const model::Cluster& cluster, const v1::Host& host);

/// The sorted names of the volumes that are attached to @p host.
std::vector<std::string> volumes_of(const model::Cluster& cluster, const std::string& host);

}  // namespace dnvme::daemon
