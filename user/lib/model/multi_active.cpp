// SPDX-License-Identifier: Apache-2.0
#include "model/multi_active.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/flatten.h"
#include "model/frontends.h"
#include "model/growth.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "model/snapshots.h"
#include "model/tls.h"
#include "model/topology.h"

namespace dnvme::model {

void stand_on(v1::Volume& volume, const std::vector<v1::Volume>& legs) {
    volume.set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
    volume.clear_members();
    volume.clear_scrub();
    const std::string site = volume.placement().preferred_site();
    volume.clear_placement();
    if (!site.empty())
        volume.mutable_placement()->set_preferred_site(site);
    volume.clear_legs();
    for (const v1::Volume& below : legs) {
        v1::Leg& leg = *volume.add_legs();
        leg.set_uuid(make_uuid());
        leg.set_epoch(1);
        leg.set_size_bytes(below.size_bytes());
        leg.set_sector_bytes(sector_of(below));
        leg.set_formatted(true);
        leg.set_tls(has_tls_between_nodes(below));
        v1::LogicalDisk& member = *leg.add_members();
        member.set_uuid(make_uuid());
        member.set_disk_uuid(below.uuid());
        member.set_size_bytes(below.size_bytes());
        member.set_sync(v1::LogicalDisk::IN_SYNC);
    }
}

const v1::PlacementRules& rules_of(const Cluster& cluster, const v1::Volume& volume) {
    const auto legs = legs_of(cluster, volume);
    return legs.empty() ? volume.placement() : legs.front()->placement();
}

std::vector<const v1::Volume*> legs_of(const Cluster& cluster, const v1::Volume& volume) {
    if (!is_multi_active(volume))
        return {};
    return Topology(cluster).legs_of_whole(volume);
}

v1::Volume gathered(const Cluster& cluster, const v1::Volume& volume) {
    v1::Volume whole = volume;
    const auto legs = legs_of(cluster, volume);
    if (legs.empty())
        return whole;
    whole.set_redundancy(legs[0]->redundancy());
    whole.set_members(legs[0]->members());
    *whole.mutable_placement() = legs[0]->placement();
    whole.clear_legs();
    for (const v1::Volume* leg : legs)
        whole.mutable_legs()->MergeFrom(leg->legs());
    return whole;
}

std::vector<v1::Volume> scattered(const Cluster& cluster, const v1::Volume& volume,
                                  const v1::Volume& grown) {
    const auto legs = legs_of(cluster, volume);
    if (legs.empty())
        return {grown};
    std::vector<v1::Volume> all;
    for (const v1::Volume* frontend : frontends_of(cluster, volume)) {
        v1::Volume& top = all.emplace_back(*frontend);
        begin_growth(top);
        for (int i = 0; i < grown.legs_size(); i++) {
            v1::Leg& above = *top.mutable_legs(i);
            above.set_size_bytes(grown.legs(i).size_bytes());
            above.mutable_members(0)->set_size_bytes(grown.legs(i).size_bytes());
        }
        note_resize(top, top.legs(0));
        top.set_size_bytes(grown.size_bytes());
    }
    for (int i = 0; i < grown.legs_size(); i++) {
        v1::Volume& leg = all.emplace_back(*legs.at(static_cast<std::size_t>(i)));
        begin_growth(leg);
        note_resize(leg, grown.legs(i));
        *leg.mutable_legs(0) = grown.legs(i);
        leg.set_size_bytes(grown.legs(i).size_bytes());
    }
    return all;
}

std::string path_uuid(const v1::Leg& above, const std::string& node) {
    return derive_uuid(above.members(0).uuid(), fmt::format("{} {}", above.epoch(), node));
}

bool is_ready_as_leg(const v1::Volume& leg) {
    return std::ranges::all_of(leg.legs(), &v1::Leg::formatted) && has_served(leg) &&
           !leg.has_pending_thin();
}

void end_parts(Cluster& cluster) {
    end_unused(cluster);
    std::set<std::string> there;
    std::set<std::string> staying;
    for (const auto& [name, volume] : cluster.volumes) {
        there.insert(namespace_of(volume));
        if (!volume.deleting())
            staying.insert(volume.uuid());
    }
    for (auto& [name, part] : cluster.volumes) {
        const bool leg_ends = part.has_leg_of() && !there.contains(part.leg_of().volume_uuid());
        const bool front_ends =
            part.has_frontend_of() && !staying.contains(part.frontend_of().volume_uuid());
        if (leg_ends || front_ends)
            part.set_deleting(true);
    }
    end_destinations(cluster);
}

}  // namespace dnvme::model
