// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "model/places.h"
#include "store/statuses.h"

/// Owners whose daemons are well, and that cannot go on where another one could: they wait for a
/// disk of their own node, from which nothing calls back what it has, or have lost the network to
/// the members. By what the nodes say. Pure.
namespace dnvme::daemon {

/// Whether @p volume uses a member on a disk of @p node that does not answer.
bool has_hung_member(const model::Places& places, const store::Statuses& statuses,
                     const v1::Volume& volume, const std::string& node);

/// Why the node that has the legs of @p volume can neither serve it nor let go of it, while another
/// one could serve, as v1::Handover.reason: it waits for such a member, and all data is on other
/// nodes; or a leg was taken from it for that reason, and what it has sent there does not come
/// back. Nothing: it is not so.
std::optional<std::string> why_stuck(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume);

/// The same of a node that reaches none of the members of some leg on other nodes, which have all
/// the data. Nothing of a volume that stands on other volumes: that can always let go.
std::optional<std::string> why_cut_off(const model::Places& places, const store::Statuses& statuses,
                                       const v1::Volume& volume);

}  // namespace dnvme::daemon
