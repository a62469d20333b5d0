// SPDX-License-Identifier: Apache-2.0
#include "agent/volume_index.h"

#include <algorithm>

#include "model/controllers.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/ports.h"
#include "model/topology.h"
#include "plan/layers/layer.h"

namespace dnvme::daemon {

namespace {

void claim_leg(const model::Topology& topology, const v1::Leg& leg, sys::KernelPart& ids) {
    ids.insert(leg.uuid());
    for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
        ids.insert({member.uuid(), member.gate_uuid()});
    }
    if (const v1::Volume* below = topology.below(leg)) {
        for (const std::string& node : topology.controller_nodes(*below)) {
            ids.insert(model::path_uuid(leg, node));
        }
    }
}

sys::KernelPart volume_claims(const model::Topology& topology, const v1::Volume& volume,
                              const plan::Settings& settings) {
    const v1::Migration& migration = volume.migration();
    sys::KernelPart ids{volume.uuid(),
                        volume.origin().uuid(),
                        sys::id_of_nqn(volume.origin().source().subsystem_nqn()),
                        migration.mirror(),
                        migration.own().link(),
                        model::link_to_export(migration)};
    for (const v1::Controller& controller : model::controllers_of(volume)) {
        ids.insert({controller.uuid(), sys::id_of_nqn(model::exported_nqn(volume, controller))});
    }
    for (const v1::Leg& leg : volume.legs()) {
        ids.insert(plan::thin_uuid(volume, leg));
        if (model::is_base(volume)) {
            claim_leg(topology, leg, ids);
        }
    }
    for (const auto& [node, offset] : model::ports_of(topology, volume)) {
        // A controller without a known node is built on every node.
        if (!node.empty() && node != settings.node) {
            continue;
        }
        for (std::uint32_t portal = 0; portal < model::kMaxPortals; ++portal) {
            ids.insert(sys::id_of_port(model::nvmet_port_id(settings.port_id, portal, offset)));
        }
    }
    ids.erase("");
    return ids;
}

}  // namespace

Claims claims_of(const model::Cluster& cluster, const plan::Settings& settings) {
    const model::Topology topology(cluster);
    Claims claims;
    for (const auto& [name, volume] : cluster.volumes) {
        claims[volume.uuid()].merge(volume_claims(topology, volume, settings));
    }
    for (const auto& [name, snapshot] : cluster.snapshots) {
        claims[snapshot.uuid()].insert(snapshot.group());
    }
    return claims;
}

void VolumeIndex::insert(Claims claims) {
    for (const auto& [uuid, ids] : claims) {
        for (const std::string& id : ids) {
            claimants_.emplace(id, uuid);
        }
    }
    claims_.merge(claims);
}

void VolumeIndex::erase(const std::string& uuid) {
    const auto claims = claims_.extract(uuid);
    if (claims.empty()) {
        return;
    }
    for (const std::string& id : claims.mapped()) {
        const auto [first, last] = claimants_.equal_range(id);
        claimants_.erase(
            std::find_if(first, last, [&](const auto& entry) { return entry.second == uuid; }));
    }
}

void VolumeIndex::add_claims(const std::string& uuid, sys::KernelPart& ids) const {
    if (const auto claims = claims_.find(uuid); claims != claims_.end()) {
        ids.insert(claims->second.begin(), claims->second.end());
    }
}

bool VolumeIndex::add_claimants(const std::string& id, std::set<std::string>& uuids) const {
    const auto [first, last] = claimants_.equal_range(id);
    std::for_each(first, last, [&](const auto& entry) { uuids.insert(entry.second); });
    return first != last;
}

}  // namespace dnvme::daemon
