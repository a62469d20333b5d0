// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"
#include "health/health_checks.h"
#include "status/indexed_observation.h"

/// Space accounting, and the views of snapshots. Pure.
namespace dnvme::daemon {

/// Returns what the owner last reported about the pools of @p volume, which must have pools of its
/// own. Null if that is unknown. The result points into @p statuses.
const v1::PoolUsage* reported_usage(const model::Cluster& cluster, const store::Statuses& statuses,
                                    const v1::Volume& volume);

/// Fills the fields of @p view that describe space, snapshots and shared pools.
void add_space(const IndexedObservation& index, const v1::Volume& volume, v1::VolumeView& view);

/// The space of the members on @p disk.
v1::Space disk_space(const IndexedObservation& index, const v1::Disk& disk);

v1::SnapshotView view_snapshot(const IndexedObservation& index, const v1::Snapshot& snapshot);

/// The findings about pools that are full or soon will be.
health::Problems space_problems(const IndexedObservation& index);

}  // namespace dnvme::daemon
