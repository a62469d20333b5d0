// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "dnvme/v1/migration.pb.h"
#include "operations/intent.h"

/// The part of the destination cluster in a migration. These functions need
/// model::Cluster::key_ring. See Documentation/internals/migration.md.
namespace dnvme::daemon {

/// Returns the volume of the migration of @p request, or null.
const v1::Volume* find_arriving(const model::Cluster& cluster,
                                const v1::SyncMigrationRequest& request);

/// The answer to @p request. Empty if this cluster does not have the volume, or confirms the end.
std::optional<v1::MigrationSide> describe_destination(const store::Loaded& records,
                                                      const v1::SyncMigrationRequest& request);

/// Whether accept_source() would change the records, or fail.
bool has_news(const model::Cluster& cluster, const v1::SyncMigrationRequest& request);

/// Creates the volume, stores the state of the source and its hosts, or ends the migration. Errors:
/// invalid, exists (the volume or a host conflicts with another), precondition, no_space.
Result<Intent> accept_source(const Context& context, const v1::SyncMigrationRequest& request);

}  // namespace dnvme::daemon
