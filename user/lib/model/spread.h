// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "model/cluster.h"

/// Volumes with several active controllers: each of them owns some of the legs. Pure.
///
/// Each leg is then a volume of its own (v1::Volume.leg_of), whose owner changes as that of any
/// volume, and the volume on top of them has one member in each: whatever the owner of that leg
/// serves. Between the two stands a gate as before any other member.
namespace dnvme::model {

/// "v1/0": nobody can give such a name.
std::string leg_name(const std::string& volume, int number);

/// Makes @p volume, which has no controllers yet, one that stands on @p legs. New uuids. They are
/// the legs of whichever stood on them first. Of its rules only the preferred site stays.
void stand_on(v1::Volume& volume, std::vector<v1::Volume>& legs);

/// The legs of @p volume that are volumes, in their order; none if it owns them itself.
std::vector<const v1::Volume*> legs_of(const Cluster& cluster, const v1::Volume& volume);
/// Its rules of placement, which those keep for it.
const v1::PlacementRules& rules_of(const Cluster& cluster, const v1::Volume& volume);

/// The volume as if it had the members of its legs itself; any other one as it is.
v1::Volume gathered(const Cluster& cluster, const v1::Volume& volume);
/// What gathered() returned, with more space since, as records again: @p volume and its
/// further fronts, then its legs.
std::vector<v1::Volume> scattered(const Cluster& cluster, const v1::Volume& volume,
                                  const v1::Volume& grown);

/// Each controller of such a leg has a path to it for the owner of the volume on top, whose leg is
/// @p above. This uuid names subsystem and namespace of the one on @p node. It changes with that
/// owner, so that nothing of the one before finds it, also where no receipt was asked for (L1).
std::string path_uuid(const v1::Leg& above, const std::string& node);
/// Whether the records say that @p leg is formatted, and that its owner has served it.
bool is_ready_as_leg(const v1::Volume& leg);

/// Further fronts go with their volume, and legs when the last front is gone that stood on them:
/// they are being deleted from then on.
void end_parts(Cluster& cluster);

}  // namespace dnvme::model
