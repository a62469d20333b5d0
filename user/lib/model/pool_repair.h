// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "model/cluster.h"
#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/snapshots.h"

/// The records of the repair of pool metadata (v1::PoolRepair). Pure.
namespace dnvme::model {

/// Whether a pool of the leg set of @p volume is stopped for a repair.
inline bool is_in_repair(const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(),
                               [](const v1::Leg& leg) { return leg.repair().active(); });
}

/// Returns the names of the volumes and snapshots whose thin devices must exist in the pools of the
/// leg set with this uuid, by thin id.
inline std::map<std::uint32_t, std::string> expected_thins(const Cluster& cluster,
                                                           const std::string& leg_set) {
    std::map<std::uint32_t, std::string> names;
    for (const v1::Volume* volume : volumes_on(cluster, leg_set)) {
        if (!volume->deleting() && !volume->has_pending_thin() && !is_retained(cluster, *volume))
            names[volume->thin_id()] = name_of_whole(*volume);
    }
    for (const auto& [name, snapshot] : cluster.snapshots) {
        for (const v1::Snapshot::Part& part : snapshot.parts()) {
            if (part.leg_set() == leg_set && part.state() == v1::Snapshot::Part::COMPLETE)
                names.emplace(part.thin_id(), name);
        }
    }
    return names;
}

}  // namespace dnvme::model
