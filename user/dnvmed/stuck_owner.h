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

/// Why @p node could not serve @p volume: it is isolated; or a disk of it does not answer, on which
/// that has a member in use, or for which it cannot let go of a leg of the same whole.
std::optional<std::string> why_unfit(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume, const std::string& node);

/// Whether sound disks of other nodes than @p node have all data of @p volume.
bool has_all_without(const model::Places& places, const store::Statuses& statuses,
                     const v1::Volume& volume, const std::string& node);

/// Whether the owner of @p top says that its I/O waits for @p leg, which it does not reach.
bool misses_leg(const model::Places& places, const store::Statuses& statuses, const v1::Volume& top,
                const v1::Volume& leg);

/// Whether the owner of @p volume waits for a member on @p node, or has given it up, though the
/// disk is there. While one is rebuilt, the others of its leg only wait for their turn.
bool misses_node(const model::Places& places, const store::Statuses& statuses,
                 const v1::Volume& volume, const std::string& node);

/// Whether that is so, and @p node would need a member on the owner's node: it could not serve.
bool is_apart_from_data(const model::Places& places, const store::Statuses& statuses,
                        const v1::Volume& volume, const std::string& node);

/// Why the node that has the legs of @p volume can neither serve it nor let go of it, while another
/// one could serve, as v1::Handover.reason: it waits for such a member, and all data is on other
/// nodes; or a leg was taken from it for that reason, and what it has sent there does not come
/// back; or this is another leg, and the volume on top needs a step of that node. Nothing: it is
/// not so.
std::optional<std::string> why_stuck(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume);

/// The same of a node that reaches none of the members of some leg on other nodes, which have all
/// the data. Nothing of a volume that stands on other volumes: that can always let go.
std::optional<std::string> why_cut_off(const model::Places& places, const store::Statuses& statuses,
                                       const v1::Volume& volume);

}  // namespace dnvme::daemon
