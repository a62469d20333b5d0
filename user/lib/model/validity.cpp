// SPDX-License-Identifier: Apache-2.0
#include "model/validity.h"

#include <algorithm>

#include <fmt/format.h>

#include "model/checksums.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/growth.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/redundancy.h"
#include "model/replicas.h"
#include "model/slices.h"

namespace dnvme::model {
namespace {

/// Whether every size that the volume may expose divides into its legs.
bool do_resizes_agree(const v1::Volume& volume) {
    const auto is_possible = [&](std::uint64_t bytes) {
        return bytes <= volume.size_bytes() &&
               bytes % static_cast<std::uint64_t>(volume.legs_size()) == 0;
    };
    return is_possible(volume.growth().legs_bytes()) &&
           std::ranges::all_of(volume.growth().frontends_bytes(), is_possible) &&
           std::ranges::all_of(volume.earlier_sizes(), is_possible, &v1::EarlierSize::size_bytes);
}

bool is_space_consistent(const v1::Leg& leg) {
    const v1::SparseLeg& sparse = leg.sparse();
    const auto agrees = [&](const v1::LogicalDisk& member) {
        if (!leg.has_sparse())
            return member.virtual_bytes() == 0 && member.limit_bytes() == 0;
        return member.checksums() && member.limit_bytes() != 0 &&
               member.limit_bytes() <= std::min(room_bytes(member), member.virtual_bytes());
    };
    return sparse.zeroed_bytes() <= sparse.returned_bytes() &&
           sparse.returned_bytes() <= sparse.mapped_bytes() &&
           sparse.mapped_bytes() <= leg.pool_data_bytes() &&
           std::ranges::all_of(LogicalDisks(leg), agrees);
}

std::string flaw_of(const Topology& topology, const v1::Volume& volume, const v1::Leg& leg,
                    int members) {
    if (leg.members_size() != members)
        return fmt::format("has {} members instead of {}", leg.members_size(), members);
    if (leg.pool_block_bytes() == 0 && !is_multi_active(volume))
        return "has no block size";
    if (leg.has_key() != volume.legs(0).has_key())
        return "is not encrypted like the first leg";
    if (!is_space_consistent(leg))
        return "has inconsistent sizes";
    for (const v1::LogicalDisk& member : LogicalDisks(leg)) {
        if (member.disk_uuid() == volume.uuid())
            return "is stacked on itself";
        if (member.has_successor() &&
            (is_multi_active(volume) || member.successor().has_successor() ||
             member.successor().sync() == v1::LogicalDisk::IN_SYNC))
            return "has a member with an invalid successor";
        if (!member.further_slices().empty() &&
            slices_of(member).front().size > member.size_bytes())
            return "has a member whose slices exceed its size";
        const v1::Volume* below = topology.leg(member);
        if (below != nullptr
                ? !is_multi_active(volume) || below->leg_of().volume_uuid() != namespace_of(volume)
                : is_multi_active(volume) && topology.disk(member.disk_uuid()) != nullptr)
            return fmt::format("cannot be stacked on {}", topology.where(member));
    }
    return "";
}

}  // namespace

std::string why_invalid(const Topology& topology, const v1::Volume& volume) {
    const auto shape = shape_of(volume);
    if (!shape)
        return fmt::format("its record is not valid for this dnvmed: {}", shape.error().message());
    if (volume.legs().empty())
        return "its record has no legs";
    if (volume.has_replica() &&
        volume.name() != replica_name(volume.replica().volume_name(), volume.replica().number()))
        return "its record describes a replica, but does not have the name of that replica";
    if ((volume.has_leg_of() || volume.has_origin()) && volume.legs_size() > 1)
        return "its record describes a single leg, but has several";
    if (volume.has_origin() && volume.origin().size_bytes() == 0)
        return "its record describes an import without a source";
    if (volume.has_flatten() && is_multi_active(volume))
        return "its record describes a copy of the whole volume instead of its legs";
    for (const auto& [controller, role] :
         {std::pair(volume.owner(), "owner"),
          std::pair(volume.owner_change().from(), "the previous owner")}) {
        if (!has_controller(volume, controller))
            return fmt::format(
                "its record names controller {} as {}, but the number of controllers is {}",
                controller, role, volume.standbys_size() + 1);
    }
    if (volume.uuid().empty())
        return "its record has no uuid";
    if (!do_resizes_agree(volume))
        return "its record has inconsistent sizes";
    for (const v1::Leg& leg : volume.legs()) {
        const std::string flaw = flaw_of(topology, volume, leg, static_cast<int>(shape->members));
        if (!flaw.empty())
            return fmt::format("in its record, leg {} {}", leg.uuid(), flaw);
    }
    return "";
}

Status check_valid(const Cluster& cluster, const v1::Volume& volume) {
    const Topology topology(cluster);
    std::vector<const v1::Volume*> parts{&volume};
    std::ranges::copy(frontends_of(cluster, volume), std::back_inserter(parts));
    const auto legs = legs_of(cluster, volume);
    std::ranges::copy(legs, std::back_inserter(parts));
    for (const v1::Volume* part : parts) {
        std::string why = why_invalid(topology, *part);
        if (why.empty() && is_multi_active(*part) && part->legs_size() != std::ssize(legs))
            why =
                fmt::format("its record has {} legs, but {} exist", part->legs_size(), legs.size());
        if (!why.empty())
            return fail(Code::precondition,
                        fmt::format("volume '{}': {}: delete it, or restore the last backup into "
                                    "an empty store",
                                    part->name(), why));
    }
    return {};
}

}  // namespace dnvme::model
