// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "dnvmectl/cli/session.h"
#include "dnvmectl/commands/volume/leg_options.h"

namespace dnvme::ctl {

/// The move of a volume to new legs, for `volume flatten` and `volume set`.
struct FlattenOptions {
    v1::FlattenVolumeRequest request;
    LegOptions legs;
    std::uint64_t bytes_per_s = 0;
    bool wait = false;
};

/// Adds the options for the new legs and for the copy, and returns them. The last one is --wait.
std::vector<CLI::Option*> add_new_legs(CLI::App& verb, FlattenOptions& options);

/// Starts, cancels or waits for the move, and prints the volume.
Status flatten(Session& session, const FlattenOptions& options);

}  // namespace dnvme::ctl
