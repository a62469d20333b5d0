// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/spec.pb.h"
#include "model/cluster.h"

namespace dnvme::daemon {

/// Builds the records of a multi-active volume (model/multi_active.h). @p whole must have its legs
/// but no controllers. The first controller is placed on @p preferred_owner.
///
/// Returns the volume, then its further frontends in active-active mode (model/frontends.h), then
/// its legs. Each leg is a volume with its own owner and @p standbys standbys.
///
/// Errors: precondition (too few nodes; a leg of the same name is still being deleted; a leg would
/// have no controller in the preferred site).
Result<std::vector<v1::Volume>> design_multi_active(const model::Cluster& cluster,
                                                    const v1::VolumeSpec& spec, v1::Volume whole,
                                                    const std::string& preferred_owner,
                                                    std::uint32_t standbys);

}  // namespace dnvme::daemon
