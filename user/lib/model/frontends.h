// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/roles.h"

/// Frontends of active-active volumes (v1::MODE_ACTIVE_ACTIVE). Pure.
///
/// Each serving controller is a frontend with its own volume record (v1::Volume.frontend_of), its
/// own node and its own gates to the shared legs. One frontend can therefore be fenced, regardless
/// of its in-flight I/O, while the others continue. See fenced() in model/owner_change.h.
namespace dnvme::model {

/// Creates frontend @p number, with new uuids and no node yet. @p first is frontend 0 and uses @p
/// legs.
v1::Volume make_frontend(const v1::Volume& first, std::uint32_t number,
                         const std::vector<v1::Volume>& legs);
/// Like make_frontend(), for a volume in use. Uses the current size and the lowest free number.
v1::Volume further_frontend(const Cluster& cluster, const v1::Volume& first);

/// Returns all frontends of the volume to which @p volume belongs, including itself, ordered by
/// number. An active-standby volume is its own only frontend.
std::vector<const v1::Volume*> frontends_of(const Cluster& cluster, const v1::Volume& volume);
/// Whether any path to the volume does not expose the full size yet.
bool is_growing(const Cluster& cluster, const v1::Volume& volume);
/// Returns frontend 0, whose record holds the user's settings, such as the attached hosts. Returns
/// @p volume if that record does not exist.
const v1::Volume& first_frontend(const Cluster& cluster, const v1::Volume& volume);

/// Whether the host with this name is in v1::Volume::detaching_hosts.
inline bool is_detaching(const v1::Volume& volume, const std::string& host) {
    return std::ranges::count(volume.detaching_hosts(), host) != 0;
}

/// Returns the NQNs of the hosts that may connect. Hosts that are being deleted are excluded.
std::set<std::string> attached_hosts(const Cluster& cluster, const v1::Volume& volume);

}  // namespace dnvme::model
