// SPDX-License-Identifier: Apache-2.0
#include "status/replica_view.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "model/names.h"
#include "status/view.h"

namespace dnvme::daemon {

namespace {

using Json = nlohmann::ordered_json;

/// Empty if the replica is served and in sync.
std::string replica_problem(const v1::VolumeView& view) {
    const std::string subject =
        fmt::format("replica {} on node {}", view.volume().name(), view.controllers(0).node());
    switch (view.volume().replica().state()) {
        case v1::Replica::STALE:
            return subject + " is stale";
        case v1::Replica::REBUILDING:
            return subject + " is being rebuilt by the host";
        default:
            return view.health() == v1::HEALTH_OK || view.health() == v1::HEALTH_DEGRADED
                       ? ""
                       : subject + ": " + view.problem();
    }
}

void add_replicated_health(v1::VolumeView& view) {
    std::uint32_t usable = 0;
    std::uint32_t offered = 0;
    std::vector<std::string> problems;
    for (const v1::VolumeView& replica : view.replicas()) {
        offered += replica.volume().replica().state() == v1::Replica::STALE ? 0 : 1;
        if (std::string problem = replica_problem(replica); problem.empty()) {
            ++usable;
        } else {
            problems.push_back(std::move(problem));
        }
    }
    if (usable >= view.volume().members()) {
        view.set_health(v1::HEALTH_OK);
        return;
    }
    if (offered < view.volume().members()) {
        problems.emplace_back("the host service gets a replacement while the array runs");
    }
    view.set_health(usable == 0 ? v1::HEALTH_DOWN : v1::HEALTH_DEGRADED);
    view.set_problem(fmt::format("{} of {} replicas are usable: {}", usable,
                                 view.volume().members(), fmt::join(problems, "; ")));
}

/// Without multipath, os-brick connects to the first portal only.
Json os_brick_target(const v1::VolumeView& view, const std::string& host_nqn) {
    Json portals = Json::array();
    for (const v1::Role role : {v1::ROLE_ACTIVE, v1::ROLE_STANDBY}) {
        for (const v1::ControllerView& controller : view.controllers()) {
            if (controller.role() != role || controller.subsystem_nqn() != view.subsystem_nqn()) {
                continue;
            }
            for (const v1::Portal& portal : controller.portals()) {
                portals.push_back(
                    Json::array({portal.address(), std::to_string(portal.port()), "tcp"}));
            }
        }
    }
    return {{"target_nqn", view.subsystem_nqn()},
            {"vol_uuid", view.volume().has_identity()
                             ? view.volume().identity().uuid()
                             : model::uuid_in_nqn(view.subsystem_nqn()).value_or("")},
            {"portals", std::move(portals)},
            {"host_nqn", host_nqn}};
}

}  // namespace

v1::VolumeView view_replicated(const IndexedObservation& index, const model::Replicas& replicas) {
    const v1::Volume& reference = model::reference_replica(replicas);
    v1::VolumeView view;
    v1::VolumeInfo& info = *view.mutable_volume();
    info.set_uuid(reference.replica().volume_uuid());
    info.set_name(reference.replica().volume_name());
    info.set_size_bytes(reference.replica().volume_bytes());
    info.set_chunk_bytes(reference.chunk_bytes());
    info.set_mode(v1::MODE_HOST_MIRRORED);
    info.set_redundancy(v1::REDUNDANCY_RAID1);
    info.set_members(reference.replica().count());
    info.set_deleting(std::ranges::all_of(replicas, &v1::Volume::deleting));
    *info.mutable_hosts() = reference.hosts();
    *info.mutable_detaching_hosts() = reference.detaching_hosts();
    *info.mutable_labels() = reference.labels();
    *info.mutable_placement()->mutable_rules() = reference.placement().rules();
    for (const v1::Volume* replica : replicas) {
        *view.add_replicas() = view_volume(index, *replica);
    }
    add_replicated_health(view);
    return view;
}

/// `replica_count` is never the number of offered replicas: with 1, os-brick might bypass md.
std::string os_brick_properties(const v1::VolumeView& view, const std::string& host_nqn) {
    if (view.replicas().empty()) {
        Json properties = os_brick_target(view, host_nqn);
        properties["access_mode"] = view.volume().read_only() ? "ro" : "rw";
        properties["discard"] = true;
        return properties.dump();
    }
    Json replicas = Json::array();
    for (const v1::VolumeView& replica : view.replicas()) {
        if (replica.volume().replica().state() == v1::Replica::IN_SYNC) {
            replicas.push_back(os_brick_target(replica, host_nqn));
        }
    }
    return Json{{"vol_uuid", view.volume().uuid()},
                {"alias", model::array_name(view.volume().uuid())},
                {"replica_count", view.volume().members()},
                {"volume_replicas", std::move(replicas)},
                {"access_mode", "rw"},
                {"discard", true}}
        .dump();
}

}  // namespace dnvme::daemon
