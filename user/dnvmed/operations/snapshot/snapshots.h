// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "operations/intent.h"

/// Helpers shared by the operations on snapshots and clones.
namespace dnvme::daemon {

/// Finds a snapshot that is ready. Errors: invalid (the name has no "@"), not_found, conflict (it
/// is still being taken).
Result<v1::Snapshot> find_snapshot(const model::Cluster& cluster, const std::string& name);

/// Checks that no snapshot of @p volume is being taken, and that its thin devices exist. Errors:
/// conflict. A caller that @p replaces the thin devices supersedes a pending revert, whose snapshot
/// may be lost.
Status check_thins_at_rest(const model::Cluster& cluster, const v1::Volume& volume,
                           bool replaces = false);

/// Adds a pending snapshot of @p volume to @p cluster, and returns it. Reserves its thin ids,
/// and ends a preallocation with a warning in @p intent. Errors: conflict (the volume is still
/// being created), and as model::allocate_thin_id().
Result<v1::Snapshot> add_snapshot(model::Cluster& cluster, const v1::Volume& volume,
                                  const std::string& name, const std::string& group,
                                  Intent& intent);

/// Makes @p intent wait for the snapshots of @p group, which it edits, and discard them if it
/// fails.
void await_snapshots(const Context& context, const std::vector<v1::Snapshot>& group,
                     Intent& intent);

/// Gives each pooled part of @p volume a new thin device with the contents of @p origin, or an
/// empty one if that is null. The previous devices are deleted. Returns the changed parts. Errors:
/// as model::allocate_thin_id().
Result<std::vector<v1::Volume>> replace_thins(const model::Cluster& cluster,
                                              const v1::Volume& volume, const v1::Snapshot* origin);

/// For Intent::is_recorded: whether the owners have created and deleted the thin devices of the leg
/// sets with these uuids.
decltype(Intent::is_recorded) have_settled_thins(std::vector<std::string> leg_sets);
std::vector<std::string> leg_sets_of(const model::Cluster& cluster, const v1::Volume& volume);

/// Builds the intent of a CreateVolumeRequest that has a source.
Result<Intent> clone_volume(const Context& context, const v1::CreateVolumeRequest& request);

/// Returns the records of the read-only volume through which hosts access @p snapshot, the main
/// one first. Errors: no_space (no TCP port is free), precondition (no controller node is online).
Result<std::vector<v1::Volume>> design_snapshot_volume(const Context& context,
                                                       const v1::Snapshot& snapshot);

/// Like design_snapshot_volume(), for any clone of @p origin with at least @p size_bytes. @p main
/// has its name and role. Further errors: no_space (the pools cannot grow for a writable clone),
/// invalid (the size is impossible).
Result<std::vector<v1::Volume>> design_clone(const Context& context, const v1::Snapshot& origin,
                                             const v1::Volume& main, std::uint64_t size_bytes);

/// Builds the intent that deletes a volume which has snapshots or clones; see v1::Volume.retained.
Result<Intent> retain_volume(const Context& context, const v1::Volume& volume);

}  // namespace dnvme::daemon
