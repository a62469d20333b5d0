// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "operations/intent.h"
#include "operations/volume/spec.h"

namespace dnvme::daemon {

/// The records of a new volume.
struct VolumeDesign {
    /// The requested volume, followed by its parts if it is multi-active (model/multi_active.h).
    std::vector<v1::Volume> volumes;
    /// The placement of the members, one sentence each.
    std::vector<std::string> notes;
    /// Protection that the volume lacks, although the request did not opt out of it.
    std::vector<std::string> warnings{};
};

/// Computes the layout, placement and controllers of a new volume. Pure, except for generating
/// uuids and probing the local disks.
/// Errors: invalid, not_found, precondition (a node is being evacuated, or there are too few
/// nodes), no_space.
Result<VolumeDesign> design_volume(const Context& context, const std::string& name,
                                   v1::VolumeSpec spec);

/// Sets the lease of all legs of @p volume. Errors: invalid.
Status set_lease(v1::Volume& volume, std::uint32_t lease_ms);

}  // namespace dnvme::daemon
