// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/api.pb.h"
#include "model/cluster.h"
#include "status/indexed_observation.h"
#include "store/statuses.h"

/// The state of a migration, for the other cluster and for users. Pure. Precondition of all
/// functions: the volume has a migration.
namespace dnvme::daemon {

/// Returns v1::Migration.own with its derived fields, except for the revision.
v1::MigrationSide describe_side(const model::Cluster& cluster, const store::Statuses& statuses,
                                const v1::Volume& volume);

/// The names of the hosts of @p volume that @p side does not list as connected.
std::vector<std::string> hosts_without_path(const model::Cluster& cluster, const v1::Volume& volume,
                                            const v1::MigrationSide& side);

v1::MigrationView view_migration(const IndexedObservation& index, const v1::Volume& volume);

}  // namespace dnvme::daemon
