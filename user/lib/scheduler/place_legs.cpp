// SPDX-License-Identifier: Apache-2.0
#include "scheduler/place_legs.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/size.h"
#include "base/uuid.h"
#include "model/checksums.h"
#include "placement/place.h"
#include "plan/layers/raid/raid.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/cluster_inventory.h"
#include "scheduler/sparse_legs.h"

namespace dnvme::plan {
namespace {

Result<placement::Request> make_request(const model::Cluster& cluster, const LegsWanted& wanted) {
    const auto selector =
        selector_of(wanted.rules, wanted.sector_bytes, model::largest_sector(cluster));
    if (!selector)
        return pass(selector.error());
    placement::Request request;
    request.legs = wanted.legs;
    request.redundancy = placement_kind(wanted.shape.redundancy);
    request.members = wanted.shape.members;
    request.member_bytes = model::space_for(wanted.checksums, wanted.layout.member);
    request.members_on = *selector;
    request.anti_affinity = wanted.rules.anti_affinity();
    request.share_nodes = wanted.share_nodes;
    request.pinned_disks = wanted.pins;
    return request;
}

v1::Leg make_leg(const model::Cluster& cluster, const LegsWanted& wanted,
                 const placement::Leg& placed) {
    const LegLayout& layout = wanted.layout;
    v1::Leg leg;
    leg.set_uuid(make_uuid());
    leg.set_epoch(1);
    leg.set_size_bytes(layout.size);
    set_pool_sizes(leg, layout);
    leg.set_region_bytes(raid_region(layout, wanted.shape));
    leg.set_sector_bytes(wanted.sector_bytes);
    for (const placement::Member& place : placed.members) {
        v1::LogicalDisk* member = leg.add_members();
        member->set_uuid(make_uuid());
        member->set_disk_uuid(cluster.disks.at(place.disk).uuid());
        member->set_offset_bytes(place.offset_bytes);
        member->set_size_bytes(model::space_for(wanted.checksums, layout.member));
        member->set_checksums(wanted.checksums);
        member->set_sync(v1::LogicalDisk::IN_SYNC);
    }
    if (wanted.checksums && can_be_sparse(layout.member)) {
        make_sparse(leg);
        fit_array(leg, wanted.shape, /*is_calm=*/true);
    }
    return leg;
}

void add_notes(std::size_t leg, const placement::Leg& placed, std::vector<std::string>& notes) {
    for (std::size_t i = 0; i < placed.members.size(); i++) {
        const placement::Member& member = placed.members[i];
        notes.push_back(fmt::format("member {}.{} is placed on disk {} of node {}, at offset {}{}",
                                    leg, i, member.disk, member.node,
                                    format_size(member.offset_bytes),
                                    member.sharing ? "; " + member.sharing->reason : ""));
    }
}

tl::unexpected<Error> bad_pin(const Pin& pin, const std::string& why) {
    return fail(Code::invalid,
                fmt::format("place {}.{}={}: {}", pin.leg, pin.member, pin.disk, why));
}

}  // namespace

Result<Pins> make_pins(const std::vector<Pin>& pins, std::uint32_t legs, std::uint32_t members) {
    if (pins.empty())
        return Pins();
    Pins disks(legs, std::vector<std::string>(members));
    for (const Pin& pin : pins) {
        if (pin.leg >= legs || pin.member >= members)
            return bad_pin(pin,
                           fmt::format("there is no such member: legs are 0 to {}, members 0 to {}",
                                       legs - 1, members - 1));
        std::string& disk = disks[pin.leg][pin.member];
        if (!disk.empty() || pin.disk.empty())
            return bad_pin(pin, "a member can have only one disk");
        disk = pin.disk;
    }
    if (pins.size() != std::size_t{legs} * members)
        return fail(
            Code::invalid,
            fmt::format(
                "{} of {} members were placed manually: name the disks of all members or of none",
                pins.size(), legs * members));
    return disks;
}

Result<PlacedLegs> place_legs(const model::Cluster& cluster, const LegsWanted& wanted) {
    const auto request = make_request(cluster, wanted);
    if (!request)
        return pass(request.error());
    const auto inventory = build_inventory(cluster);
    if (!inventory)
        return pass(inventory.error());
    const auto placed = placement::place(*inventory, *request);
    if (!placed)
        return pass(placed.error());
    PlacedLegs result;
    for (const placement::Leg& leg : placed->legs) {
        add_notes(result.legs.size(), leg, result.notes);
        result.legs.push_back(make_leg(cluster, wanted, leg));
    }
    return result;
}

Result<placement::Member> place_one(const model::Cluster& cluster, const LegsWanted& wanted,
                                    const placement::Others& others) {
    const auto request = make_request(cluster, wanted);
    if (!request)
        return pass(request.error());
    const auto inventory = build_inventory(cluster);
    if (!inventory)
        return pass(inventory.error());
    return placement::place_one(*inventory, *request, others);
}

}  // namespace dnvme::plan
