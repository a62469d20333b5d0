// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dnvme/v1/api.pb.h"
#include "health/health_checks.h"
#include "model/cluster.h"

/// How the damage that checksums reveal appears in views, health checks and events. Pure.
namespace dnvme::daemon {

/// Not set if the pools of @p volume have never been damaged.
std::optional<v1::DamageView> view_damage(const model::Cluster& cluster, const v1::Volume& volume);

/// One problem if the volume, its snapshots or its pool metadata have lost data.
health::Problems damage_problems(const v1::VolumeView& view);
/// One problem if the disk has had damaged blocks within the last week.
health::Problems damage_problems(const v1::Disk& disk, std::int64_t now_unix_s);
/// Reports a volume that lacks the space to get checksums.
health::Problems conversion_problems(const model::Cluster& cluster, const v1::Volume& volume);

/// The values of v1::ClusterEvent::what for a change of a volume's record.
std::vector<std::string> damage_events(const v1::Volume& before, const v1::Volume& now);

}  // namespace dnvme::daemon
