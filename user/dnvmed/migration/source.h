// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/migration.pb.h"
#include "operations/intent.h"
#include "store/records.h"

/// The part of the source cluster in a migration. The functions that read secrets need
/// model::Cluster::key_ring. See Documentation/internals/migration.md.
namespace dnvme::daemon {

/// Returns the volume of @p request with a new migration, or with a new credential for the
/// migration that it has. Errors: invalid, not_found, precondition, conflict.
Result<v1::Volume> design_migration(const model::Cluster& cluster,
                                    const v1::StartMigrationRequest& request);
/// Records the migration of @p designed. Errors: those of design_migration().
Result<Intent> start_migration(const Context& context, const v1::Volume& designed);

/// The credential for the destination of @p volume. Errors: those of model::unwrap_key().
Result<v1::ClientContext> destination_context(const model::Cluster& cluster,
                                              const v1::Volume& volume);
/// The message for the destination of @p volume. Errors: those of model::unwrap_key().
Result<v1::SyncMigrationRequest> make_sync_request(const store::Loaded& records,
                                                   const v1::Volume& volume);

/// The result of one call of SyncMigration.
struct Exchange {
    v1::SyncMigrationRequest request;
    Result<v1::SyncMigrationResponse> response;
};

/// Whether record_exchange() would change @p volume.
bool has_news(const v1::Volume& volume, const Exchange& exchange);
/// Stores the state of the destination, or the failure. Removes a migration that both clusters have
/// ended. Errors: not_found (it is gone), and those of delete_volume().
Result<Intent> record_exchange(const Context& context, const Exchange& exchange);

/// Implements DecideMigration, with the state of the destination that was last recorded.
/// @p is_fresh: an exchange has just been attempted and recorded.
Result<Intent> decide_migration(const Context& context, const v1::DecideMigrationRequest& request,
                                bool is_fresh);

}  // namespace dnvme::daemon
