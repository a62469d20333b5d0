// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/roles.h"

/// Multi-active volumes, in which several controllers each own some of the legs. Pure.
///
/// Each leg has its own volume record (v1::Volume.leg_of) and changes its owner like any volume. In
/// the parent volume, each leg has one member: the device that the owner of the leg volume exports.
/// A gate protects this member like any other.
namespace dnvme::model {

/// Builds @p volume, which has no controllers yet, on top of @p legs, with new uuids. Of the
/// placement rules, @p volume keeps only the preferred site.
void stand_on(v1::Volume& volume, const std::vector<v1::Volume>& legs);

/// Returns the leg volumes of @p volume in order. Empty if it is not multi-active.
std::vector<const v1::Volume*> legs_of(const Cluster& cluster, const v1::Volume& volume);
/// Returns the placement rules of @p volume. A multi-active volume stores them in its legs.
const v1::PlacementRules& rules_of(const Cluster& cluster, const v1::Volume& volume);

/// Returns a multi-active volume as a single record that contains the members of its legs. Other
/// volumes are returned unchanged.
v1::Volume gathered(const Cluster& cluster, const v1::Volume& volume);
/// Splits @p grown, a resized result of gathered(), back into records: @p volume and its additional
/// frontends, then its legs.
std::vector<v1::Volume> scattered(const Cluster& cluster, const v1::Volume& volume,
                                  const v1::Volume& grown);

/// Returns the uuid that names the subsystem and namespace of the path to a leg volume on @p node.
/// Each controller of a leg volume exports such a path to the owner of the parent volume, whose leg
/// is @p above. The uuid changes with that owner, so the previous owner cannot reach the path even
/// if no fence receipt was requested (invariant 1).
std::string path_uuid(const v1::Leg& above, const std::string& node);
/// Whether the record shows that @p leg is formatted and that its owner has served it.
bool is_ready_as_leg(const v1::Volume& leg);

/// Marks internal records for deletion: additional frontends together with their volume, and legs
/// after the last frontend that used them is gone. Includes end_unused() and end_destinations().
void end_parts(Cluster& cluster);

}  // namespace dnvme::model
