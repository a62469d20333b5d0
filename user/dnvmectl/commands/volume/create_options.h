// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dnvmectl/commands/volume/leg_options.h"

namespace dnvme::ctl {

/// The options of a new volume, for `volume create` and `volume import`.
struct VolumeCreateOptions {
    std::string name;
    std::string source;  ///< empty: not a clone
    std::uint64_t size_bytes = 0;
    bool independent = false;
    bool wait = false;
    LegOptions legs;
    std::uint32_t sector_bytes = 0;  ///< 0: the daemon's default
    bool thin = false;
    bool preallocate = false;
    bool encrypt = false;
    bool no_checksums = false;
    v1::Tls tls = v1::TLS_NONE;
    std::uint64_t rebuild_bytes_per_s = 0;
    std::uint32_t actives = 0;  ///< 0: the daemon's default
    v1::Mode mode = v1::MODE_UNSPECIFIED;
    std::uint32_t replicas = 0;  ///< 0: not host-mirrored
    std::optional<std::uint32_t> standbys;
    std::optional<std::uint32_t> lease_ms;
    std::string node;                        ///< empty: the daemon's choice
    std::vector<std::string> standby_nodes;  ///< empty: the daemon's choice
    std::string preferred_site;
    std::map<std::string, std::string> labels;
    bool dry_run = false;
};

v1::CreateVolumeRequest make_request(const VolumeCreateOptions& arguments);

/// Adds all options except those for the size and the source.
void add_volume_options(CLI::App& verb, VolumeCreateOptions& arguments);

}  // namespace dnvme::ctl
