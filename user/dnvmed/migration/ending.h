// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "operations/intent.h"

/// The intents that both clusters of a migration use. None waits for other nodes.
namespace dnvme::daemon {

/// Writes @p volume.
Intent record_migration(const Context& context, v1::Volume volume, std::string what);
/// Ends the migration of @p volume. This cluster serves it from now on.
Intent keep_volume(const Context& context, v1::Volume volume);
/// Ends the migration of @p volume, and deletes it here. Errors: those of delete_volume().
Result<Intent> drop_volume(const Context& context, const v1::Volume& volume);

/// Whether the nodes of all controllers of @p volume support DH-HMAC-CHAP.
bool can_authenticate(const model::Cluster& cluster, const v1::Volume& volume);
/// Checks the fields of the other cluster that become names and options of kernel objects. Errors:
/// invalid.
Status check_side(const v1::MigrationSide& side);

}  // namespace dnvme::daemon
