// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/reach.h"

#include <algorithm>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/checksums.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {

namespace {

/// Whether @p is_so is true for one of the member's gates.
template <class Test>
bool any_gate(const KernelState& actual, const v1::LogicalDisk& member, Test is_so) {
    return std::ranges::any_of(member_gates(member), [&](const std::string& uuid) {
        const auto gate = actual.dm.find(uuid);
        return gate != actual.dm.end() && is_so(gate->second);
    });
}

bool is_passing(const DmDevice& gate) {
    return as_assembled(gate) != gate;
}

/// The owner's frontend if it has legs, in any epoch; otherwise null.
const DmDevice* built_frontend(const v1::Volume& volume, const KernelState& actual) {
    if (!model::has_controller(volume, volume.owner()))
        return nullptr;
    const DmDevice* frontend = kFrontendKind.find(actual, model::owner_of(volume).uuid());
    return frontend != nullptr && !dm_devices_below(*frontend).empty() ? frontend : nullptr;
}

/// A leg that gets its first standby while it holds I/O is not fenced until the hold ends, because
/// the removal of its export would wait for the held I/O.
const DmDevice* serving_frontend(const v1::Volume& leg, const Reach& reach) {
    const auto holds = [&](const v1::LogicalDisk& member) {
        return reach.has_gate(member, DNVME_STATE_HELD);
    };
    const bool awaits_fence = model::lacks_lease(leg) && !leg.legs().empty() &&
                              std::ranges::any_of(leg.legs(0).members(), holds);
    return awaits_fence ? built_frontend(leg, reach.actual()) : live_frontend(leg, reach.actual());
}

}  // namespace

const DmDevice* live_frontend(const v1::Volume& volume, const KernelState& actual) {
    const DmDevice* frontend = built_frontend(volume, actual);
    const bool live = frontend != nullptr &&
                      frontend->table[0].params.starts_with(std::to_string(volume.epoch()) + " ");
    return live ? frontend : nullptr;
}

Reach::Reach(const model::Cluster& cluster, std::set<std::string> disks, std::string node,
             const KernelState& actual, std::set<std::string> offline)
    : topology_(cluster),
      found_(std::move(disks)),
      missing_(cluster.missing_disks),
      node_(std::move(node)),
      actual_(actual),
      offline_(std::move(offline)) {
    if (const auto self = cluster.nodes.find(node_); self != cluster.nodes.end())
        node_nqn_ = model::node_nqn(self->second.uuid());
    for (const auto& [name, volume] : cluster.volumes) {
        const bool own = volume.has_leg_of() && topology_.is_served_by(volume, node_);
        if (const DmDevice* frontend = own ? serving_frontend(volume, *this) : nullptr)
            serve(volume, frontend->sectors() * model::kSector);
        for (const v1::Leg& leg : volume.legs()) {
            if (topology_.below(leg) != nullptr)
                above_[leg.members(0).uuid()] = &leg;
            if (!model::is_base(volume))
                further_leases_.emplace(leg.uuid(), kLegKind.dm_uuid(thin_uuid(volume, leg)));
        }
        if (!model::is_release_settled(volume) && topology_.has_legs_on(volume, node_))
            continue;
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
                if (!model::is_fenced_off(volume, member))
                    unfenced_.insert(member.uuid());
            }
        }
    }
}

std::optional<LegPaths> Reach::paths_to(const v1::LogicalDisk& member) const {
    const auto above = above_.find(member.uuid());
    if (above == above_.end() || topology_.node_of(member) == node_)
        return std::nullopt;
    return LegPaths(topology_, *above->second, node_, actual_, offline_);
}

bool Reach::is_connected(const v1::LogicalDisk& member) const {
    if (const auto paths = paths_to(member))
        return paths->lead_there();
    const auto there = actual_.connections.find(model::logical_disk_nqn(member.uuid()));
    return there != actual_.connections.end() && there->second.host_nqn == node_nqn_ &&
           there->second.live && !there->second.device.empty();
}

std::uint64_t Reach::size_seen(const v1::LogicalDisk& member) const {
    if (const auto paths = paths_to(member))
        return paths->size_bytes();
    const auto there = actual_.connections.find(model::logical_disk_nqn(member.uuid()));
    return there == actual_.connections.end() ? 0 : there->second.size_bytes;
}

/// The devices above an unreachable member cannot grow.
std::uint64_t Reach::size_there(const v1::Volume& volume, const v1::LogicalDisk& member) const {
    const model::Shape shape = model::shape_of(volume).value_or(model::Shape());
    if (!is_there(member) && actual_.dm.contains(kRdataKind.dm_uuid(model::gate_uuid(member)))) {
        std::uint64_t sectors = 0;
        for (const std::string& uuid : member_gates(member)) {
            if (const auto gate = actual_.dm.find(uuid); gate != actual_.dm.end())
                sectors += gate->second.sectors();
        }
        return member_bytes_for(shape, Scope::disk, sectors * model::kSector);
    }
    if (const auto leg = served_.find(member.disk_uuid()); leg != served_.end())
        return std::min(leg->second, member.size_bytes());
    const std::uint64_t seen = size_seen(member);
    return seen != 0 ? member_bytes_for(shape, Scope::disk, model::data_in_device(seen))
                     : model::data_bytes(member);
}

std::string Reach::missing_disk(const v1::LogicalDisk& member) const {
    for (const std::string& uuid : model::disks_of(member)) {
        if (!found_.contains(uuid))
            return topology_.where(member, uuid);
    }
    return where(member);
}

bool Reach::is_unplugged(const v1::LogicalDisk& member) const {
    if (topology_.node_of(member) == node_)
        return !has(member);
    return model::any_disk(member,
                           [this](const std::string& uuid) { return missing_.contains(uuid); });
}

bool Reach::is_incomplete(const v1::LogicalDisk& member) const {
    if (model::all_disks(member,
                         [&](const std::string& uuid) { return uuid == member.disk_uuid(); }))
        return false;
    if (topology_.node_of(member) == node_)
        return !has(member);
    return model::any_disk(member, [this](const std::string& uuid) {
        return uuid == model::kUnallocated || missing_.contains(uuid);
    });
}

std::string Reach::why_absent(const v1::LogicalDisk& member) const {
    const std::string node = topology_.node_of(member);
    if (node.empty() || (node == node_ && !has(member)))
        return missing_disk(member);
    if (unfenced_.contains(member.uuid()))
        return fmt::format("the receipt of {}", where(member));
    if (node != node_ && !is_connected(member))
        return fmt::format("a connection to {}", where(member));
    return "";
}

bool Reach::has_origin(const v1::Volume& volume) const {
    const auto connection = actual_.connections.find(volume.origin().source().subsystem_nqn());
    return actual_.origins.contains(volume.origin().uuid()) &&
           (connection == actual_.connections.end() || connection->second.live);
}

bool Reach::holds_origin(const v1::Volume& volume) const {
    const auto gate = actual_.dm.find(origin_gate_uuid(volume));
    return gate != actual_.dm.end() &&
           (gate->second.leg == DNVME_STATE_HELD || gate->second.leg == DNVME_STATE_DEAD);
}

bool Reach::runs(const v1::Leg& leg) const {
    const bool has_thin = actual_.dm.contains(kThinKind.dm_uuid(leg.uuid()));
    if (has_array(leg) || leg.members().empty())
        return has_thin;
    return (has_thin || topology_.below(leg) != nullptr) &&
           actual_.dm.contains(kRdataKind.dm_uuid(model::gate_uuid(leg.members(0))));
}

bool Reach::has_array(const v1::Leg& leg) const {
    return actual_.dm.contains(kRaidKind.dm_uuid(leg.uuid()));
}

bool Reach::is_mirrored(const v1::Leg& leg, const v1::LogicalDisk& member) const {
    const auto all_on = [this](const std::vector<std::string>& uuids, const std::string& below) {
        return std::ranges::all_of(uuids, [&](const std::string& uuid) {
            const auto part = actual_.dm.find(uuid);
            return part != actual_.dm.end() && !part->second.is_busy &&
                   dm_devices_below(part->second).contains(below);
        });
    };
    const std::string copy = kCopyKind.dm_uuid(member.successor().uuid());
    const std::string gate = kRdataKind.dm_uuid(model::gate_uuid(member));
    return has_array(leg) ? all_on(member_gates(member), copy)
                          : all_on({gate}, copy) && all_on(array_holders(leg), gate);
}

bool Reach::has_part(const v1::Leg& leg) const {
    const std::vector<std::string> parts = leg_parts(leg);
    return std::any_of(parts.begin(), parts.end(),
                       [&](const std::string& uuid) { return actual_.dm.contains(uuid); });
}

bool Reach::is_probed(const v1::Leg& leg, const v1::LogicalDisk& member) const {
    const std::string probed = kRdataKind.dm_uuid(model::gate_uuid(member));
    const DmDevice* lease = kLegKind.find(actual_, leg.uuid());
    const auto [first, last] = further_leases_.equal_range(leg.uuid());
    return lease != nullptr && is_stacked_on(*lease, probed) &&
           std::all_of(first, last, [&](const auto& entry) {
               const auto gate = actual_.dm.find(entry.second);
               return gate == actual_.dm.end() || is_stacked_on(gate->second, probed);
           });
}

bool Reach::has_gate(const v1::LogicalDisk& member, char state) const {
    return any_gate(actual_, member, [state](const DmDevice& gate) { return gate.leg == state; });
}

bool Reach::passes_errors(const v1::LogicalDisk& member) const {
    return any_gate(actual_, member, is_passing);
}

bool Reach::has_passed_error(const v1::LogicalDisk& member) const {
    return any_gate(actual_, member,
                    [](const DmDevice& gate) { return gate.has_erred && is_passing(gate); });
}

bool Reach::has_failed(const v1::Leg& leg, int index) const {
    const RaidHealth* health = raid(leg);
    return health != nullptr && index < std::ssize(health->letters) &&
           health->letters[static_cast<std::size_t>(index)] == RaidHealth::kFailed;
}

}  // namespace dnvme::plan
