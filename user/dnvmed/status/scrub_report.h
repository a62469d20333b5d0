// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dnvme/v1/api.pb.h"
#include "health/health_checks.h"
#include "model/cluster.h"

/// How scrubs appear in views, health checks and events. Pure.
namespace dnvme::daemon {

/// The records that hold the v1::Scrub of @p volume: its legs if it is multi-active, else the
/// volume itself.
std::vector<const v1::Volume*> scrubbed_parts(const model::Cluster& cluster,
                                              const v1::Volume& volume);

/// The scrub summary. Not set if the volume has never been scrubbed and has no schedule.
std::optional<v1::ScrubView> view_scrub(const model::Cluster& cluster, const v1::Volume& volume);

/// At most one problem for mismatches and one for unreadable sectors.
health::Problems scrub_problems(const model::Cluster& cluster, const v1::Volume& volume);

/// The values of v1::ClusterEvent::what for a change of a volume's record.
std::vector<std::string> scrub_events(const v1::Volume& before, const v1::Volume& now);

/// The result of the last complete pass over @p part, to follow the word "scrub".
std::string describe_last_scrub(const v1::Volume& part);

}  // namespace dnvme::daemon
