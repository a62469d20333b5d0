// SPDX-License-Identifier: Apache-2.0
// Computes the desired kernel state of this node from the records.
#include <algorithm>
#include <iterator>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/dm-dnvme.h>

#include "model/checksums.h"
#include "model/growth.h"
#include "model/layout.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "model/sparse.h"
#include "model/validity.h"
#include "plan/desired/desired_builder.h"
#include "plan/layers/stack.h"
#include "plan/layers/thin/pool_layout.h"
#include "plan/state/references.h"

namespace dnvme::plan {

void DesiredBuilder::build(const v1::Volume& volume) {
    std::string flaw = volume.deleting() ? "" : model::why_invalid(topology(), volume);
    const bool is_fenced_frontend = volume.fenced() && !volume.deleting();
    // The export of a link also stays while its volume is down.
    if (const std::string link = model::link_to_export(volume.migration()); !link.empty())
        secrets_.add_link(model::logical_disk_nqn(link), volume.migration());
    const bool has_members = flaw.empty() && model::is_base(volume) && !volume.deleting();
    if (!flaw.empty())
        desired_.down[volume.uuid()] = std::move(flaw);
    else if (!model::is_base(volume))
        build_clone(volume);
    else if (topology().is_served_by(volume, settings_.node) && !is_fenced_frontend)
        build_whole(volume);
    else
        build_part(volume);
    if (!volume.deleting())
        keep_ports(volume);
    if (has_members)
        follow_limits(volume);
}

/// Builds a volume whose owner is on this node.
void DesiredBuilder::build_whole(const v1::Volume& volume) {
    if (volume.deleting()) {
        desired_.forget.insert(volume.uuid());
        return;
    }
    if (has_restarted(volume)) {
        desired_.down[volume.uuid()] =
            "waits until the writes that this node sent before its restart are fenced";
        return;
    }
    // The previous owner may need the members to complete its writes, even after this node
    // restarts.
    if (!model::is_release_settled(volume))
        build_exports(volume, topology().node_of(volume, volume.owner_change().from()));
    add_fences(volume);
    add_connections(volume);
    add_preconnects(volume);
    add_origin(volume);
    report_absent(volume);
    std::string why = why_down(volume);
    if (!why.empty() && may_build_while_connecting(volume)) {
        desired_.connecting[volume.uuid()] = std::move(why);
        serve(volume, volume);
        return;
    }
    if (why.empty()) {
        serve(volume, as_far_as_grown(volume));
        fill(volume);
        for (const v1::Leg& leg : volume.legs())
            report_balloon(volume, leg);
        if (model::lacks_served(volume))
            desired_.served.push_back(
                {.volume_uuid = volume.uuid(), .epoch = volume.epoch(), .volume = volume.name()});
        return;
    }
    desired_.down[volume.uuid()] = std::move(why);
    for (const v1::Leg& leg : volume.legs())
        reattach_members(volume, leg);
}

/// A volume on the leg set of another one, which was built before. It follows that base volume.
void DesiredBuilder::build_clone(const v1::Volume& volume) {
    const bool is_owner = topology().is_served_by(volume, settings_.node);
    if (volume.deleting()) {
        if (is_owner)
            desired_.forget.insert(volume.uuid());
        return;
    }
    if (volume.pending_thin().awaits_snapshot()) {
        if (is_owner)
            desired_.down[volume.uuid()] = "waits for the snapshot of its source";
        return;
    }
    if (is_owner && has_lost_copy(volume)) {
        desired_.down[volume.uuid()] = kCopyLost;
        return;
    }
    for (auto* reasons : {&desired_.down, &desired_.lacking}) {
        if (const auto why = reasons->find(volume.leg_set()); why != reasons->end())
            reasons->emplace(volume.uuid(), why->second);
    }
    if (desired_.built.contains(volume.leg_set()))
        serve(volume, as_far_as_grown(volume));
    else if (!is_owner && topology().has_controller_on(volume, settings_.node))
        add_controllers(volume);
}

/// Adds all devices of a volume whose owner is here. @p grown is the part of it that fits on its
/// members.
void DesiredBuilder::serve(const v1::Volume& volume, const v1::Volume& grown) {
    const RemoteMembers remote = topology().remote_members(volume);
    for (const v1::Leg& leg : grown.legs())
        add(grown, leg, remote);
    add_controllers(volume, grown.size_bytes());
    add_copy(volume);
    add_migration(volume);
    keep_grown(volume);
    desired_.built.insert(volume.uuid());
    if (volume.has_leg_of())
        reach_.serve(volume, served_bytes(volume));
}

/// Keeps grown devices at their size even if other members have not grown. They may have grown
/// under another owner, or before a member became unreachable.
void DesiredBuilder::keep_grown(const v1::Volume& volume) {
    if (!desired_.growing.contains(volume.uuid()))
        return;
    const RemoteMembers remote = topology().remote_members(volume);
    for (const v1::Leg& leg : volume.legs()) {
        for (DmDevice& device : devices_of(volume, leg, remote)) {
            const std::uint64_t sectors = sectors_there(device.uuid);
            const auto wanted = desired_.kernel.dm.find(device.uuid);
            if (wanted != desired_.kernel.dm.end() && wanted->second.sectors() < sectors)
                add(cut_to(std::move(device), sectors));
        }
        if (model::is_base(volume)) {
            add_entering_whole(volume, leg, remote);
            add_whole_members(volume, leg);
        }
    }
}

/// The devices below a gate are never truncated, so they suit a gate of any size.
void DesiredBuilder::add_whole_members(const v1::Volume& volume, const v1::Leg& leg) {
    const LeftOut without = left_out(leg);
    for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
        if (reach_.has(member) && reach_.is_there(member) && !without.contains(member.uuid()))
            add_below_gate(volume, leg, member);
    }
}

/// A member that is a leg volume has no such devices.
void DesiredBuilder::add_below_gate(const v1::Volume& volume, const v1::Leg& leg,
                                    const v1::LogicalDisk& member) {
    if (model::is_multi_active(volume))
        return;
    std::vector<DmDevice> devices = disk_devices({.volume = volume, .leg = leg}, member);
    devices.pop_back();
    for (DmDevice& device : devices)
        add(std::move(device));
}

/// Adds the rebuilding members of a parity leg at full size, because the array may have grown
/// already.
void DesiredBuilder::add_entering_whole(const v1::Volume& volume, const v1::Leg& leg,
                                        const RemoteMembers& remote) {
    const LeftOut without = left_out(leg);
    for (const v1::LogicalDisk& member : leg.members()) {
        if (!model::has_parity(volume.redundancy()) ||
            member.sync() != v1::LogicalDisk::REBUILDING || without.contains(member.uuid()) ||
            !reach_.is_there(member) || !reach_.has_grown(volume, member))
            continue;
        for (DmDevice& device : devices_on(volume, leg, member, remote))
            add(std::move(device));
    }
}

/// The size of a dm device on this node; 0 if it does not exist.
std::uint64_t DesiredBuilder::sectors_there(const std::string& uuid) const {
    const auto there = reach_.actual().dm.find(uuid);
    return there == reach_.actual().dm.end() ? 0 : there->second.sectors();
}

/// Invariant 1: writes from an earlier boot of this node to remote members may still be in flight,
/// and cannot be distinguished from current ones. The boot id is therefore recorded before the
/// first write. If the record has another boot id, the members are fenced off first and this
/// returns true.
///
/// Existing devices belong to this boot regardless of the record. While a release is pending, the
/// record refers to the previous owner. The parity override also ends with the boot that got it,
/// even if all members are local.
bool DesiredBuilder::has_restarted(const v1::Volume& volume) {
    if (topology().node_of(volume) != settings_.node || volume.boot() == settings_.boot ||
        !model::is_release_settled(volume) ||
        (topology().remote_members(volume).empty() && !model::trusts_parity(volume)))
        return false;
    const bool is_built = std::any_of(volume.legs().begin(), volume.legs().end(),
                                      [&](const v1::Leg& leg) { return reach_.has_part(leg); });
    const bool restarted = !volume.boot().empty() && !is_built;
    desired_.boots.push_back({.volume_uuid = volume.uuid(),
                              .epoch = volume.epoch(),
                              .boot = settings_.boot,
                              .restarted = restarted,
                              .volume = volume.name()});
    return restarted;
}

void DesiredBuilder::report_absent(const v1::Volume& volume) {
    std::set<std::string> absent;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            if (member.sync() == v1::LogicalDisk::IN_SYNC)
                absent.insert(reach_.why_absent(member));
        }
    }
    absent.erase("");
    if (!absent.empty())
        desired_.lacking[volume.uuid()] = fmt::format("waits for {}", fmt::join(absent, ", "));
}

/// Points gates that hold I/O back at members that have returned, possibly under another device
/// number. The gates keep their sizes, because the devices below may not have grown yet.
void DesiredBuilder::reattach_members(const v1::Volume& volume, const v1::Leg& leg) {
    const RemoteMembers remote = topology().remote_members(volume);
    for (const v1::LogicalDisk& member : leg.members()) {
        const bool fenced =
            reach_.has_gate(member, DNVME_STATE_HELD) || reach_.has_gate(member, DNVME_STATE_DEAD);
        if (!fenced || !reach_.is_there(member) || member.sync() == v1::LogicalDisk::STALE)
            continue;
        std::uint64_t in_use = 0;
        for (const std::string& gate : member_gates(member))
            in_use += sectors_there(gate);
        std::vector<DmDevice> devices = devices_on(volume, leg, member, remote);
        // The gate of a move that has ended must complete its I/O before it can be removed.
        DmDevice gate = only_member_gate(volume, leg, member, member_reference(member, remote));
        if (reach_.has_gate(member, DNVME_STATE_HELD) &&
            std::ranges::count(devices, gate.uuid, &DmDevice::uuid) == 0)
            devices.push_back(std::move(gate));
        for (DmDevice& device : devices) {
            const std::uint64_t sectors = sectors_there(device.uuid);
            add(cut_to(std::move(device), sectors != 0 ? sectors : in_use));
        }
        if (reach_.has(member))
            add_below_gate(volume, leg, member);
    }
}

/// The devices that the owner stacks on a member.
std::vector<DmDevice> DesiredBuilder::devices_on(const v1::Volume& volume, const v1::Leg& leg,
                                                 const v1::LogicalDisk& member,
                                                 const RemoteMembers& remote) const {
    if (!model::is_multi_active(volume))
        return member_devices({.volume = volume,
                               .leg = leg,
                               .remote = remote,
                               .left_out = left_out(leg),
                               .drain_ms = settings_.drain_ms},
                              member);
    if (const auto paths = reach_.paths_to(member))
        return {only_member_gate(volume, leg, member, paths->reference())};
    return {only_member_gate(volume, leg, member, member_reference(member, remote)),
            gate_of(volume, leg, member)};
}

/// The gate through which the volume's owner accesses a member on this node.
DmDevice DesiredBuilder::gate_of(const v1::Volume& volume, const v1::Leg& leg,
                                 const v1::LogicalDisk& member) const {
    if (topology().leg(member) != nullptr)
        return gate_over_leg(leg, member);
    return disk_devices({.volume = volume, .leg = leg, .drain_ms = settings_.drain_ms}, member)
        .back();
}

/// Precondition: @p member is a leg volume.
DmDevice DesiredBuilder::gate_over_leg(const v1::Leg& leg, const v1::LogicalDisk& member) const {
    const std::string frontend = model::owner_of(*topology().leg(member)).uuid();
    return gate_over_frontend(leg, member, kFrontendKind.dm_uuid(frontend), settings_.drain_ms);
}

/// Handles a volume whose owner is on another node or has no legs. The members belong to the
/// previous owner until it has released them.
void DesiredBuilder::build_part(const v1::Volume& volume) {
    const bool free = model::is_release_settled(volume);
    const std::string client = topology().node_with_legs(volume);
    if (!free && client == settings_.node && !volume.deleting() &&
        !model::is_multi_active(volume)) {
        std::ranges::move(pending_receipts(volume), std::back_inserter(desired_.own_receipts));
        preconnect(volume);
    } else {
        build_exports(volume, client);
    }
    if (volume.deleting())
        return;
    add_fences(volume);
    release(volume);
    if (topology().has_controller_on(volume, settings_.node))
        add_controllers(volume);
}

/// Fences at the disks, below the RAID layer, which needs no cooperation from the previous owner.
void DesiredBuilder::add_fences(const v1::Volume& volume) {
    if (!model::is_release_settled(volume))
        return;
    for (const RecordReceipt& receipt : pending_receipts(volume))
        desired_.fence[kGateKind.dm_uuid(receipt.member_uuid)] = receipt;
}

/// The receipts that the members on this node have yet to provide.
std::vector<RecordReceipt> DesiredBuilder::pending_receipts(const v1::Volume& volume) const {
    std::vector<RecordReceipt> receipts;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            if (topology().node_of(member) != settings_.node ||
                model::is_fenced_off(volume, member) || !reach_.has(member))
                continue;
            receipts.push_back({.volume_uuid = volume.uuid(),
                                .epoch = volume.epoch(),
                                .member_uuid = member.uuid(),
                                .where = reach_.where(member)});
        }
    }
    return receipts;
}

void DesiredBuilder::release(const v1::Volume& volume) {
    if (model::must_release(volume, settings_.node))
        desired_.releases.push_back({.volume_uuid = volume.uuid(),
                                     .epoch = volume.epoch(),
                                     .volume = volume.name(),
                                     .node = settings_.node});
}

/// Returns the member size that the leg can use now, and adds the members that limit it to @p late.
/// md cannot grow a degraded parity array, because the parity of the new part must be computed.
std::uint64_t DesiredBuilder::usable_member_bytes(const v1::Volume& volume, const v1::Leg& leg,
                                                  std::set<std::string>& late) const {
    const std::uint64_t array = sectors_there(kRaidKind.dm_uuid(leg.uuid()));
    const model::Shape shape = model::shape_of(volume).value();
    std::uint64_t usable = model::data_bytes(leg.members(0));
    for (const v1::LogicalDisk& member : leg.members()) {
        std::uint64_t bytes = model::data_bytes(member);
        if (member.sync() == v1::LogicalDisk::IN_SYNC)
            bytes = reach_.size_there(volume, member);
        else if (model::has_parity(volume.redundancy()) && array != 0)
            bytes = member_bytes_for(
                shape, Scope::disk,
                kRaidMetadata + array * model::kSector / model::data_members(shape));
        if (bytes < model::data_bytes(member))
            late.insert(reach_.where(member));
        usable = std::min(usable, bytes);
    }
    for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
        if (model::delays_growth(member))
            late.insert(reach_.where(member));
    }
    return usable;
}

/// No device is ever larger than the one below it: all legs keep their size until the last of the
/// members on other nodes has grown. Members that are not in sync rejoin when they have grown (see
/// members.h), so a leg that has grown stays so.
v1::Volume DesiredBuilder::as_far_as_grown(const v1::Volume& volume) {
    std::set<std::string> late;
    std::uint64_t member_bytes = UINT64_MAX;
    for (const v1::Leg& leg : volume.legs())
        member_bytes = std::min(member_bytes, usable_member_bytes(volume, leg, late));
    const char* what = "members";
    if (late.empty()) {
        what = "controllers";
        for (const std::uint32_t controller : model::not_grown(volume))
            late.insert("node " + topology().node_of(volume, controller));
    }
    if (!late.empty())
        desired_.growing[volume.uuid()] =
            fmt::format("waits until its {} have grown: {}", what, fmt::join(late, ", "));
    v1::Volume grown = on_members_of(on_ready_members(volume), member_bytes);
    hold_locked_pools(grown);
    report_growth(volume, std::nullopt, grown.size_bytes());
    return grown;
}

/// The growth is recorded after all other steps of the volume's plan have succeeded.
void DesiredBuilder::report_growth(const v1::Volume& volume,
                                   std::optional<std::uint32_t> controller,
                                   std::uint64_t size_bytes) {
    const std::uint64_t known =
        controller ? model::size_shown(volume, *controller) : volume.growth().legs_bytes();
    if (!volume.has_growth() || known >= size_bytes)
        return;
    desired_.grown.push_back({.volume_uuid = volume.uuid(),
                              .epoch = volume.epoch(),
                              .controller = controller,
                              .size_bytes = size_bytes,
                              .volume = volume.name()});
}

/// A standby loads the modules for the legs in advance, so that hosts do not wait for them in a
/// failover.
void DesiredBuilder::need_for_legs(const v1::Volume& volume) {
    need(modules_of(volume));
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            if (topology().node_of(member) != settings_.node)
                need({model::initiator_module});
        }
    }
}

void DesiredBuilder::add(const v1::Volume& volume, const v1::Leg& leg,
                         const RemoteMembers& remote) {
    if (!leg.formatted())
        desired_.unformatted[leg.uuid()] = volume.uuid();
    for (DmDevice& device : devices_of(volume, leg, remote))
        add(std::move(device));
    const LeftOut without = left_out(leg);
    for (const v1::LogicalDisk& member : leg.members()) {
        if (model::is_base(volume) && !without.contains(member.uuid()) && !reach_.is_there(member))
            keep(member);
        else if (model::is_base(volume) && model::is_copying(member))
            start_move(leg, member);
    }
}

/// All devices of a leg on its owner.
std::vector<DmDevice> DesiredBuilder::devices_of(const v1::Volume& volume, const v1::Leg& leg,
                                                 const RemoteMembers& remote) const {
    if (model::is_multi_active(volume))
        return devices_on(volume, leg, leg.members(0), remote);
    return leg_devices({.volume = volume,
                        .leg = leg,
                        .remote = remote,
                        .left_out = left_out(leg),
                        .drain_ms = settings_.drain_ms,
                        .confirm_reads = settings_.confirm_reads,
                        .key = key_of(volume, leg)});
}

/// A leg starts without the members that are being rebuilt, and without successors.
LeftOut DesiredBuilder::left_out(const v1::Leg& leg) const {
    LeftOut uuids;
    for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
        const bool rebuilds = member.sync() == v1::LogicalDisk::REBUILDING && reach_.runs(leg);
        if (member.sync() != v1::LogicalDisk::IN_SYNC && !rebuilds)
            uuids.insert(member.uuid());
    }
    return uuids;
}

/// Keeps the existing devices of a temporarily unreachable member of a running leg.
void DesiredBuilder::keep(const v1::LogicalDisk& member) {
    std::vector<std::string> parts = member_parts(member);
    for (std::string& gate : member_gates(member))
        parts.push_back(std::move(gate));
    for (const std::string& uuid : parts)
        keep_device(uuid);
}

/// Includes the devices below it, such as those of a move. A frontend belongs to another volume.
void DesiredBuilder::keep_device(const std::string& uuid) {
    const auto there = reach_.actual().dm.find(uuid);
    if (there == reach_.actual().dm.end())
        return;
    add(there->second);
    desired_.kernel.dm.at(uuid).suspended = false;
    for (const std::string& below : dm_devices_below(there->second)) {
        if (!is_kind(below, kFrontendKind))
            keep_device(below);
    }
}

namespace {

/// Marks the deleted heads of this node, and of removed nodes, for removal from the store.
void forget_heads(const model::Cluster& cluster, const std::string& node, Desired& desired) {
    for (const auto& [name, head] : cluster.heads) {
        if (head.deleting() && (head.node() == node || !cluster.nodes.contains(head.node())))
            desired.forget.insert(head.uuid());
    }
}

}  // namespace

Desired build_desired(const model::Cluster& cluster, const std::set<std::string>& disks,
                      const Settings& settings, const PathDevices& paths, const KernelState& actual,
                      const std::set<std::string>& leased, const std::set<std::string>& offline) {
    Desired desired = DesiredBuilder(cluster, disks, settings, actual, leased, offline).build();
    forget_heads(cluster, settings.node, desired);
    desired.kernel.heads.merge(wanted_heads(cluster, settings.node, paths));
    if (!desired.kernel.heads.empty())
        desired.kernel.modules.insert(model::head_module);
    return desired;
}

}  // namespace dnvme::plan
