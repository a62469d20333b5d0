// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "model/cluster.h"

/// Host-mirrored volumes. Each replica is an ordinary volume without redundancy that has a
/// v1::Replica. See Documentation/internals/replicas.md. Pure.
namespace dnvme::model {

inline constexpr std::uint32_t kMaxReplicas = 4;

using Replicas = std::vector<const v1::Volume*>;

/// Returns "VOLUME/rNUMBER".
std::string replica_name(const std::string& volume, std::uint32_t number);

/// The name by which users know @p volume: for a replica, that of its host-mirrored volume.
inline const std::string& listed_name(const v1::Volume& volume) {
    return volume.has_replica() ? volume.replica().volume_name() : volume.name();
}

/// Returns the replicas of the volume with this name, by number. Empty unless it is host-mirrored.
Replicas replicas_of(const Cluster& cluster, const std::string& name);

/// Returns a replica of the host-mirrored volume with this uuid, or null.
const v1::Volume* find_replica_of(const Cluster& cluster, const std::string& uuid);

/// Whether the attached host has access to @p replica.
inline bool is_offered(const v1::Volume& replica) {
    return replica.replica().state() != v1::Replica::STALE && !replica.deleting();
}

/// Returns the replica that has the present size and host of the volume. @p replicas is not empty.
const v1::Volume& reference_replica(const Replicas& replicas);

/// Tells the operator how to get @p replica off its node.
std::string how_to_move_replica(const v1::Volume& replica);

/// The size of a replica on which mdadm creates an array of at least @p volume_bytes.
std::uint64_t replica_bytes(std::uint64_t volume_bytes);

/// The name of the md array, and of its link in /dev/md. md allows 32 characters including "any:".
std::string array_name(const std::string& volume_uuid);

}  // namespace dnvme::model
