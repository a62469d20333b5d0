// SPDX-License-Identifier: Apache-2.0
#include "model/flatten.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/feature_level.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "model/unknown_fields.h"

namespace dnvme::model {
namespace {

/// Empty if @p part can still move to @p destination.
std::string why_unsuitable(const Topology& topology, const v1::Volume& part,
                           const v1::Volume& destination) {
    if (has_lease(part) != has_lease(destination))
        return "the standbys of the volume have changed";
    for (const std::string& node : topology.nodes_of(destination)) {
        if (topology.is_evacuating(node))
            return fmt::format("node {} is being evacuated", node);
    }
    return "";
}

}  // namespace

std::string destination_name(const std::string& uuid) {
    constexpr std::size_t kIdDigits = 13;
    return "flatten:" + uuid.substr(0, kIdDigits);
}

bool is_flattening(const Cluster& cluster, const v1::Volume& volume) {
    return std::ranges::any_of(pooled_parts(cluster, volume), &v1::Volume::has_flatten);
}

const v1::Volume* destination_of(const Cluster& cluster, const v1::Volume& part) {
    if (!part.flatten().has_attempt())
        return nullptr;
    const auto found =
        cluster.volumes.find(destination_name(part.flatten().attempt().destination()));
    return found == cluster.volumes.end() ? nullptr : &found->second;
}

std::vector<const v1::Volume*> destinations_of(const Cluster& cluster, const v1::Volume& part) {
    std::vector<const v1::Volume*> found;
    for (const auto& [name, volume] : cluster.volumes) {
        if (volume.copy_of().volume_uuid() == part.uuid())
            found.push_back(&volume);
    }
    return found;
}

bool is_mirroring(const v1::Volume& part) {
    return part.flatten().has_attempt() && part.flatten().attempt().epoch() == part.epoch();
}

bool is_resumed(const v1::Volume& part) {
    return part.flatten().attempt().resumed_unix_s() != 0;
}

std::string why_attempt_stops(const Cluster& cluster, const v1::Volume& part,
                              const v1::Volume& destination) {
    const Topology topology(cluster);
    if (topology.node_of(part) != topology.node_of(destination) ||
        (part.flatten().attempt().epoch() != 0 && !is_mirroring(part)))
        return "the owner of the volume has changed";
    if (destination.epoch() != 1 && !is_resumed(part))
        return fmt::format("node {} was restarted", topology.node_of(destination));
    return why_unsuitable(topology, part, destination);
}

bool is_resumable(const Cluster& cluster, const v1::Volume& part, const v1::Volume& destination) {
    return feature_level(cluster.self) >= kResumedFlattenLevel && !destination.deleting() &&
           part.flatten().attempt().destination() == destination.uuid() &&
           (part.flatten().attempt().epoch() != 0 || is_resumed(part)) &&
           why_unsuitable(Topology(cluster), part, destination).empty();
}

void resume_attempt(const Cluster& cluster, v1::Volume& part, v1::Volume& destination,
                    std::int64_t now_unix_s) {
    v1::Flatten::Attempt& attempt = *part.mutable_flatten()->mutable_attempt();
    attempt.clear_epoch();
    attempt.clear_synced();
    attempt.set_resumed_unix_s(std::max<std::int64_t>(now_unix_s, 1));
    const Topology topology(cluster);
    if (const std::string from = topology.node_of(destination); from != topology.node_of(part)) {
        take_from(destination, from);
        record_decision(destination, now_unix_s * 1000);
        settle(cluster, destination, topology.node_of(part));
    }
}

bool awaits_destination(const v1::Volume& part) {
    return is_resumed(part) && part.flatten().attempt().epoch() == 0 && has_served(part);
}

/// The time may come from a clock that was set back since.
bool is_destination_overdue(const v1::Volume& part, std::int64_t now_unix_s) {
    constexpr std::int64_t kLongestWaitS = 600;
    return awaits_destination(part) &&
           std::abs(now_unix_s - part.flatten().attempt().resumed_unix_s()) >= kLongestWaitS;
}

void fail_attempt(v1::Volume& part, const std::string& reason, std::int64_t now_unix_s) {
    v1::Flatten& flatten = *part.mutable_flatten();
    flatten.clear_attempt();
    flatten.set_failures(flatten.failures() + 1);
    flatten.set_failure(reason);
    flatten.set_failed_unix_s(now_unix_s);
}

/// The failure may have been recorded by a node whose clock is ahead.
bool is_attempt_due(const Cluster& cluster, const v1::Volume& part, std::int64_t now_unix_s) {
    constexpr std::uint32_t kMostDoublings = 8;
    const v1::Flatten& flatten = part.flatten();
    return part.has_flatten() && !part.deleting() && has_served(part) &&
           std::abs(now_unix_s - flatten.failed_unix_s()) >=
               std::int64_t{1} << std::min(flatten.failures(), kMostDoublings) &&
           destinations_of(cluster, part).empty();
}

std::vector<const v1::Volume*> sibling_parts(const Cluster& cluster, const v1::Volume& part) {
    return !part.has_leg_of() ? std::vector{&part} : Topology(cluster).legs_of_whole(part);
}

std::string why_not_switchable(const Cluster& cluster, const v1::Volume& part) {
    const v1::Volume* destination = destination_of(cluster, part);
    if (destination == nullptr || destination->deleting() || !part.flatten().attempt().synced())
        return "the copy is not complete";
    if (!is_in_sync(*destination))
        return "not all members of the new legs are in sync";
    if (!has_served(part) || !has_served(*destination))
        return "the owner of the volume is changing";
    return why_attempt_stops(cluster, part, *destination);
}

/// A previous owner may still have a frontend of the part or the new legs, so it stays unreleased.
v1::Volume on_own_legs(const Cluster& cluster, const v1::Volume& part) {
    const v1::Volume& destination = *destination_of(cluster, part);
    v1::Volume volume = part;
    note_unreleased(volume);
    volume.clear_owner_change();
    for (const std::string& node : destination.unreleased()) {
        if (!must_release(volume, node))
            volume.add_unreleased(node);
    }
    volume.clear_past_failovers();
    volume.clear_flatten();
    volume.clear_origin();
    volume.clear_leg_set();
    volume.clear_thin_id();
    volume.clear_last_thin_id();
    volume.clear_deleted_thin_ids();
    volume.clear_snapshot_failure();
    if (volume.has_scrub()) {
        v1::Scrub& scrub = *volume.mutable_scrub();
        scrub.clear_current();
        scrub.clear_completed_unix_ms();
        scrub.clear_checked_bytes();
        scrub.clear_findings();
        scrub.clear_damage();
    }
    for (v1::EarlierSize& earlier : *volume.mutable_earlier_sizes()) {
        earlier.clear_until_member_bytes();
        earlier.clear_until_growths();
    }
    volume.set_chunk_bytes(destination.chunk_bytes());
    volume.set_redundancy(destination.redundancy());
    volume.set_members(destination.members());
    *volume.mutable_legs() = destination.legs();
    *volume.mutable_placement() = destination.placement();
    set_unknown_fields(*volume.mutable_placement(), unknown_fields(part.placement()));
    volume.mutable_placement()->set_preferred_site(part.placement().preferred_site());
    volume.mutable_placement()->set_needs_tls(part.placement().needs_tls());
    volume.set_boot(destination.boot());
    settle(cluster, volume, Topology(cluster).node_of(part, 0));
    return volume;
}

/// The uuid of the destination cannot be reused, because its frontend is above the new legs.
v1::Volume former_legs(const Cluster& cluster, const v1::Volume& part) {
    if (auto base = without_clone(cluster, part))
        return *std::move(base);
    v1::Volume former;
    former.set_uuid(make_uuid());
    former.set_name(destination_name(former.uuid()));
    former.mutable_copy_of()->set_volume_uuid(part.uuid());
    former.set_deleting(true);
    former.set_size_bytes(part.size_bytes());
    former.set_chunk_bytes(part.chunk_bytes());
    former.set_redundancy(part.redundancy());
    former.set_members(part.members());
    former.set_epoch(part.epoch());
    former.set_node(Topology(cluster).node_of(part));
    *former.mutable_legs() = part.legs();
    return former;
}

const char* flatten_words(const v1::Volume& part) {
    if (part.has_origin())
        return "is being imported";
    return is_base(part) ? "is changing its layout" : "is being flattened";
}

void end_destinations(Cluster& cluster) {
    for (auto& [name, volume] : cluster.volumes) {
        if (!volume.has_copy_of())
            continue;
        const v1::Volume* part = find_uuid(cluster.volumes, volume.copy_of().volume_uuid());
        if (part == nullptr || part->deleting() ||
            part->flatten().attempt().destination() != volume.uuid())
            volume.set_deleting(true);
    }
}

}  // namespace dnvme::model
