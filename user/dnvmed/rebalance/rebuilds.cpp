// SPDX-License-Identifier: Apache-2.0
#include "rebalance/rebuilds.h"

#include <algorithm>

#include "health/node_status.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/pool_repair.h"
#include "model/replicas.h"
#include "model/slices.h"
#include "model/validity.h"

namespace dnvme::daemon {

namespace {

bool is_due(const v1::LogicalDisk& member) {
    return member.sync() == v1::LogicalDisk::REBUILDING ||
           (member.sync() == v1::LogicalDisk::STALE &&
            member.fault_reason() == v1::LogicalDisk::FAULT_REASON_UNSPECIFIED);
}

}  // namespace

std::set<std::string> unusable_disks(const model::Cluster& cluster,
                                     const store::Statuses& statuses) {
    std::set<std::string> absent;
    for (const auto& [name, disk] : cluster.disks) {
        const v1::FoundDisk* reported = find_disk(statuses, &disk);
        if (reported == nullptr || !is_sound(*reported)) {
            absent.insert(name);
        }
    }
    return absent;
}

int count_rebuilds(const model::Cluster& cluster, const store::Statuses& statuses) {
    const model::Topology topology(cluster);
    const std::set<std::string> absent = unusable_disks(cluster, statuses);
    const auto is_rebuilt = [&](const v1::LogicalDisk& member) {
        return is_due(member) && model::all_disks(member, [&](const std::string& uuid) {
                   const v1::Disk* disk = topology.disk(uuid);
                   return disk != nullptr && !absent.contains(disk->name());
               });
    };
    int count = 0;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (!statuses.online.contains(topology.node_of(volume))) {
            continue;
        }
        for (const auto& leg : volume.legs()) {
            count += static_cast<int>(std::ranges::count_if(model::LogicalDisks(leg), is_rebuilt));
        }
    }
    return count;
}

bool is_rebuild_due(const model::Cluster& cluster) {
    return std::ranges::any_of(cluster.volumes, [](const auto& entry) {
        return std::ranges::any_of(entry.second.legs(), [](const v1::Leg& leg) {
            return std::ranges::any_of(model::LogicalDisks(leg), is_due);
        });
    });
}

bool MoveConditions::allow(const v1::Volume& volume, plan::MemberNumber number) const {
    const v1::VolumeStatus* reported =
        find_volume(statuses_, topology_.node_of(volume), volume.uuid());
    if (reported == nullptr ||
        (reported->health() != v1::HEALTH_OK && reported->health() != v1::HEALTH_DEGRADED) ||
        volume.deleting() || volume.has_copy_of() || volume.has_growth() ||
        (volume.has_replica() && !model::is_offered(volume)) || !model::has_served(volume) ||
        model::is_in_repair(volume) || plan::has_scrub_findings(volume) ||
        model::is_invalid(topology_, volume)) {
        return false;
    }
    const v1::Leg& leg = volume.legs(number.leg);
    const auto is_usable = [&](const std::string& uuid) {
        return topology_.disk(uuid) != nullptr && !unusable_.contains(topology_.disk(uuid)->name());
    };
    return leg.formatted() && !model::is_moving(leg) &&
           std::ranges::all_of(leg.members(), [&](const v1::LogicalDisk& member) {
               return model::all_disks(member, is_usable) &&
                      (member.sync() == v1::LogicalDisk::IN_SYNC ||
                       &member == &leg.members(number.member));
           });
}

}  // namespace dnvme::daemon
