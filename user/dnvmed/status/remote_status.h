// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"
#include "health/health_checks.h"
#include "status/indexed_observation.h"

/// The state of volumes, disks and nodes, derived from the published node statuses. Pure.
namespace dnvme::daemon {

/// The state of a volume, as reported by the nodes that serve it.
struct VolumeState {
    v1::Health health = v1::HEALTH_UNSPECIFIED;
    std::string problem;
    std::int64_t since_unix_s = 0;  ///< 0 if unknown
    std::vector<v1::MemberProgress> rebuilds{};
    std::uint64_t size_bytes = 0;  ///< size exported to hosts; 0 if none or unknown
    v1::Resumption resumption{};
    std::optional<std::uint64_t> preallocation_left_bytes{};  ///< see v1::VolumeStatus
};
VolumeState volume_state(const IndexedObservation& index, const v1::Volume& volume);

/// A message that says that @p disk is missing, or to which node it was moved.
std::string missing_words(const Observation& seen, const v1::Disk& disk);

/// Fills in the path and health of a disk on another node, from that node's status.
void view_remote_disk(const Observation& seen, const v1::Disk& disk, v1::DiskView& view);

/// The problems of @p node itself, without those of its disks and without NodeStatus::problems.
health::Problems node_problems(const IndexedObservation& index, const std::string& node);

/// Fills in whether @p node is online, since when, and its problems.
void view_registration(const IndexedObservation& index, const std::string& node,
                       v1::NodeView& view);

/// The uuids of the disks that nodes other than @p self have found and can use.
std::set<std::string> remote_disks(const store::Statuses& statuses, const std::string& self);

}  // namespace dnvme::daemon
