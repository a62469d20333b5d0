// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "model/topology.h"

/// Detects volume records that can be parsed but that dnvmed should never have written. Pure.
///
/// An invalid volume is neither assembled nor moved, but its hosts can be detached and it can be
/// deleted. The kernel objects that its record names are kept. Other volumes are not affected.
namespace dnvme::model {

/// Describes why the record of @p volume is invalid. Returns an empty string if it has legs, every
/// leg has its members, and the owners and resizes that it refers to exist.
std::string why_invalid(const Topology& topology, const v1::Volume& volume);
inline bool is_invalid(const Topology& topology, const v1::Volume& volume) {
    return !why_invalid(topology, volume).empty();
}

/// Checks all frontends and legs of @p volume. Errors: precondition (names the invalid record).
Status check_valid(const Cluster& cluster, const v1::Volume& volume);

}  // namespace dnvme::model
