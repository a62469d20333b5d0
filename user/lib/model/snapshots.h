// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/cluster.h"

/// Names, progress and dependencies of snapshots (v1::Snapshot). Pure.
namespace dnvme::model {

/// Returns "VOLUME@NAME". The snapshots of a retained volume keep its former name.
std::string snapshot_name(const std::string& volume, const std::string& name);
/// Returns NAME of "VOLUME@NAME". A name without "@" is returned unchanged.
std::string short_name(const std::string& snapshot);
inline bool is_snapshot_name(const std::string& name) {
    return name.find('@') != std::string::npos;
}
/// Returns "NAME~ID", which cannot collide with a user-chosen name. See v1::Volume.retained.
std::string retained_name(const v1::Volume& volume);

/// Whether @p volume is retained, or is a part of such a volume.
bool is_retained(const Cluster& cluster, const v1::Volume& volume);

/// Returns the volumes whose thin devices hold the data of @p volume: its legs if it is
/// multi-active, and otherwise the volume itself.
std::vector<const v1::Volume*> pooled_parts(const Cluster& cluster, const v1::Volume& volume);

/// Returns the snapshots of a volume, in the order in which they were taken.
std::vector<const v1::Snapshot*> snapshots_of(const Cluster& cluster, const v1::Volume& volume);
/// Returns the snapshots of one request; see v1::Snapshot.group.
std::vector<const v1::Snapshot*> snapshot_group(const Cluster& cluster, const std::string& group);
/// Whether the leg set with this uuid holds a part of any snapshot.
bool has_snapshots(const Cluster& cluster, const std::string& leg_set);

/// Whether all parts of @p snapshot are complete.
bool is_complete(const v1::Snapshot& snapshot);
/// Whether the snapshot can be used: it is complete, and so is the rest of its group.
bool is_ready(const Cluster& cluster, const v1::Snapshot& snapshot);

/// Whether snapshots or clones need the record or the leg sets of @p volume. Precondition: it is
/// not a part of another volume.
bool has_dependents(const Cluster& cluster, const v1::Volume& volume);

/// Returns the changed volumes that delete the thin devices of @p snapshots, whose records the
/// caller erases in the same transaction. A clone that awaits one of them is deleted, too.
/// @p failure is recorded in the leg sets.
std::vector<v1::Volume> discard_snapshots(Cluster cluster,
                                          const std::vector<const v1::Snapshot*>& snapshots,
                                          const std::optional<v1::SnapshotFailure>& failure = {});

/// Returns the base volume, changed so that it deletes the thin devices of @p clone, whose record
/// the caller erases. Returns nullopt if @p clone is itself a base volume.
std::optional<v1::Volume> without_clone(const Cluster& cluster, const v1::Volume& clone);

/// Marks volumes for deletion that existed only for others: a retained volume without dependents,
/// and the volume of a snapshot that is no longer attached.
void end_unused(Cluster& cluster);

}  // namespace dnvme::model
