// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "operations/intent.h"

/// Helpers shared by the operations on volumes.
namespace dnvme::daemon {

/// Checks that @p volume is not a leg, frontend or replica of another volume. Errors: precondition.
Status check_own(const v1::Volume& volume);

/// Checks that no host-mirrored volume has this name. Errors: precondition.
Status check_not_replicated(const model::Cluster& cluster, const std::string& name);

/// Finds a volume that may be changed: it is not being deleted, is not part of another volume, and
/// has valid records. Errors: not_found, precondition.
Result<v1::Volume> find_own_volume(const Context& context, const std::string& name);

/// Like find_own_volume(), but also refuses an attached snapshot and a retained volume.
Result<v1::Volume> find_writable_volume(const Context& context, const std::string& name);

/// For Intent::undo: deletes a new volume, unless it was attached in the meantime.
Result<std::vector<Edit>> undo_create(const model::Cluster& cluster, const std::string& uuid);

/// Returns the edits that rename @p volume, a volume of @p cluster, and its parts.
std::vector<Edit> renamed(const model::Cluster& cluster, const v1::Volume& volume,
                          const std::string& name);

/// The offline nodes that do not serve the volume, for Intent::without. No host reaches the data
/// through them, and they reconcile the record before they serve it.
std::set<std::string> bystanders(const Context& context, const v1::Volume& volume);

/// Checks that @p name is well-formed, and that no volume of any mode has it. Errors: invalid,
/// exists.
Status check_volume_name_free(const model::Cluster& cluster, const std::string& name);

/// Checks that @p volume is attached to no host other than @p host. Errors: precondition.
Status check_no_other_host(const v1::Volume& volume, const std::string& host);

/// Checks that the name @p part is free for a leg or a frontend. Errors: precondition.
Status check_free_part(const model::Cluster& cluster, const std::string& part);

/// Errors: conflict.
Status check_not_migrating(const v1::Volume& volume);
/// Checks that no migration prevents an attach or a detach. Errors: conflict.
Status check_hosts_may_change(const v1::Volume& volume);

}  // namespace dnvme::daemon
