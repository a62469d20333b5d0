// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/api.pb.h"
#include "model/replicas.h"
#include "status/indexed_observation.h"

namespace dnvme::daemon {

/// Returns the view of the host-mirrored volume that consists of @p replicas, which is not empty.
v1::VolumeView view_replicated(const IndexedObservation& index, const model::Replicas& replicas);

/// Returns v1::ConnectionProperties::os_brick_json for a volume of any mode.
std::string os_brick_properties(const v1::VolumeView& view, const std::string& host_nqn);

}  // namespace dnvme::daemon
