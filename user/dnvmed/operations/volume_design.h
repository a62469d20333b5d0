// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "operations/intent.h"

namespace dnvme::daemon {

/// The records of a new volume.
struct VolumeDesign {
    /// The one that was asked for; then its legs, if they have owners of their own
    /// (model/spread.h).
    std::vector<v1::Volume> volumes;
    /// Where its members go; one sentence each.
    std::vector<std::string> notes;
    /// Protection that the volume lacks although the request did not decline it.
    std::vector<std::string> warnings{};
};

/// Pure but for the uuids that it makes, and a look at the disks of this node. Errors: invalid,
/// not_found, precondition (a node takes nothing new, or there are too few), no_space.
Result<VolumeDesign> design_volume(const Context& context, const v1::CreateVolumeRequest& request);

}  // namespace dnvme::daemon
