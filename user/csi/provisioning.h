// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "csi/cluster.h"
#include "csi/parameters.h"

namespace dnvme::csi {

/// VolumeClass::fingerprint of the request that created a volume.
inline constexpr auto kClassLabel = "csi/class";
/// The only site whose nodes may use a volume. Absent: all nodes may.
inline constexpr auto kSiteLabel = "csi/site";

/// Implements CreateVolume. Returns the new volume, or the one that an equal request has created.
/// Errors: those that the specification lists for that call.
Result<v1::VolumeView> provision(Cluster& cluster, const spec::CreateVolumeRequest& request);

}  // namespace dnvme::csi
