// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::kSector;

namespace {

using Options = std::vector<const char*>;

/// Returns @p options for a gate over @p member, which it reaches through @p below. A connection to
/// a member with checksums has digests, which fail if a page changes while it is sent.
Options with_checksums(const v1::LogicalDisk& member, const std::string& below,
                       Options options = {DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_WRITE_THROUGH}) {
    if (below != kGateKind.reference(member.uuid()) &&
        (member.checksums() ||
         (member.successor().checksums() && below != nvme_reference(member.uuid()))))
        options.push_back(DNVME_OPT_STABLE_WRITES);
    if (member.checksums())
        options.push_back(DNVME_OPT_REPAIR);
    return options;
}

/// <epoch> <chunk> 1 <device> <offset> <#opts> <opt>...
std::string member_gate(const v1::Leg& leg, const std::string& below, std::uint64_t offset_bytes,
                        const Options& options) {
    return fmt::format("{} {} 1 {} {} {} {}", leg.epoch(), kGateChunkSectors, below,
                       offset_bytes / kSector, options.size(), fmt::join(options, " "));
}

/// Replaces the word @p before of the table by @p now.
DmDevice with_word(DmDevice gate, const std::string& before, const std::string& now) {
    for (DmTarget& target : gate.table) {
        std::vector<std::string> words = split_words(target.params);
        std::replace(words.begin(), words.end(), before, now);
        target.params = join_words(words);
    }
    return gate;
}

/// Without redundancy, errors are held only if the member or the volume can become unreachable
/// (invariant 7), or while the leg moves.
bool holds_errors(const v1::Volume& volume, const v1::LogicalDisk& member,
                  const RemoteMembers& remote) {
    return remote.contains(member.uuid()) || model::has_lease(volume) || member.has_successor();
}

bool has_only_member_gate(const v1::Volume& volume, const v1::LogicalDisk& member,
                          const RemoteMembers& remote) {
    return !model::has_raid(volume.redundancy()) &&
           (holds_errors(volume, member, remote) || member.checksums());
}

/// The gate of an only member that passes all errors up, except those that a repair can resolve.
DmDevice repair_gate(const LegSpec& spec, const v1::LogicalDisk& member, const std::string& below) {
    return make_device(kRdataKind, model::gate_uuid(member), gate_bytes(spec.volume, member),
                       "dnvme", member_gate(spec.leg, below, 0, with_checksums(member, below, {})));
}

/// The gate over the superblock and bitmap of a RAID member.
DmDevice rmeta_device(const v1::Leg& leg, const v1::LogicalDisk& member, const std::string& below) {
    return make_device(kRmetaKind, model::gate_uuid(member), kRaidMetadata, "dnvme",
                       member_gate(leg, below, 0, with_checksums(member, below)));
}

/// The gate over the rest. Its completed writes are on stable media, so a region that the bitmap
/// marks clean is identical on all members even if a disk with a volatile cache loses power.
DmDevice rdata_device(const LegSpec& spec, const v1::LogicalDisk& member,
                      const std::string& below) {
    return make_device(kRdataKind, model::gate_uuid(member),
                       gate_bytes(spec.volume, member) - kRaidMetadata, "dnvme",
                       member_gate(spec.leg, below, kRaidMetadata, with_checksums(member, below)));
}

/// Returns @p gate stacked directly on the side of its copy device that is @p member. Returns
/// nullopt if that device no longer exists.
std::optional<DmDevice> without_copy(const KernelState& actual, const DmDevice& gate,
                                     const v1::LogicalDisk& member) {
    const DmDevice& copy = actual.dm.at(*dm_devices_below(gate).begin());
    for (const std::string& side : split_words(copy.table.at(0).params)) {
        if (side == kGateKind.reference(member.uuid()) || side == nvme_reference(member.uuid()))
            return with_word(gate, std::string(leg_device(gate)), side);
    }
    return std::nullopt;
}

/// When a move has ended or stopped, takes a gate off the copy device, which fails all writes after
/// an error. The gate then retries the I/O that it holds. This includes a gate that must drain
/// before it is removed. It keeps its size, because its new base may not have grown yet.
void leave_copy(DevicePlan& plan, const LegSpec& spec, const v1::LogicalDisk& member,
                const std::string& uuid) {
    const auto there = plan.actual.dm.find(uuid);
    if (there == plan.actual.dm.end() || !stands_on_copy(there->second) || !plan.loses_base(uuid))
        return;
    if (plan.reload.contains(uuid)) {
        const DmDevice& wanted = plan.wanted.dm.at(uuid);
        plan.add(ReloadDm{.device = cut_to(wanted, there->second.sectors())});
        if (!plan.grows(wanted))
            plan.moved.insert(uuid);
        return;
    }
    const bool drains = !model::is_release_settled(spec.volume) ||
                        !plan.remove.contains(kThinKind.dm_uuid(spec.leg.uuid()));
    if (!drains || model::is_copying(member) || member.sync() != v1::LogicalDisk::IN_SYNC ||
        there->second.leg == DNVME_STATE_DEAD)
        return;
    if (auto gate = without_copy(plan.actual, there->second, member)) {
        plan.add(ReloadDm{.device = *std::move(gate)});
        plan.decided.insert(uuid);
    }
}

/// The gate of a leg without redundancy whose thin volume this plan creates. dm-thin reads through
/// the gate then, so it must pass errors up.
std::optional<std::string> gate_below_new_pool(const DevicePlan& plan, const LegSpec& spec) {
    if (model::has_raid(spec.volume.redundancy()) || spec.leg.members().empty() ||
        !plan.create.contains(kThinKind.dm_uuid(spec.leg.uuid())))
        return std::nullopt;
    std::string gate = kRdataKind.dm_uuid(model::gate_uuid(spec.leg.members(0)));
    const auto wanted = plan.wanted.dm.find(gate);
    return wanted != plan.wanted.dm.end() && for_assembly(wanted->second) != wanted->second
               ? std::optional(std::move(gate))
               : std::nullopt;
}

/// Reopens the failed or fenced gate over a leg volume that this node serves again.
void revive(DevicePlan& plan, const v1::LogicalDisk& member) {
    const std::string gate = kGateKind.dm_uuid(member.uuid());
    const auto there = plan.actual.dm.find(gate);
    const auto wanted = plan.wanted.dm.find(gate);
    if (there == plan.actual.dm.end() || wanted == plan.wanted.dm.end() ||
        plan.remove.contains(gate) || plan.reload.contains(gate) ||
        (there->second.leg != DNVME_STATE_DEAD && !plan.fenced_above.contains(gate)))
        return;
    for (const std::string& frontend : dm_devices_below(wanted->second)) {
        const auto below = plan.wanted.dm.find(frontend);
        if (below != plan.wanted.dm.end() && !dm_devices_below(below->second).empty())
            plan.add(ReleaseMember{.uuid = gate});
    }
}

class MemberGateLayer : public Layer {
  public:
    explicit MemberGateLayer(const Layer* lower)
        : Layer(lower, Scope::member, {kRmetaKind, kRdataKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        const v1::LogicalDisk& member = spec.leg.members(0);
        const bool has_gate = model::is_multi_active(spec.volume) ||
                              has_only_member_gate(spec.volume, member, spec.remote);
        return has_gate ? kRdataKind.reference(model::gate_uuid(member)) : below(spec);
    }

    void add_member_devices(const LegSpec& spec, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        std::string below = member_reference(member, spec.remote);
        if (spec.copies(member)) {
            devices.push_back(member_copy_device(
                spec, member, below, member_reference(member.successor(), spec.remote)));
            below = dm_reference(devices.back().uuid);
        }
        if (has_only_member_gate(spec.volume, member, spec.remote))
            devices.push_back(holds_errors(spec.volume, member, spec.remote)
                                  ? only_member_gate(spec.volume, spec.leg, member, below)
                                  : repair_gate(spec, member, below));
        if (model::has_raid(spec.volume.redundancy())) {
            devices.push_back(rmeta_device(spec.leg, member, below));
            devices.push_back(rdata_device(spec, member, below));
        }
    }

    void drop_members(DevicePlan& plan, const LegSpec& spec) const override {
        for (const v1::LogicalDisk& member : spec.leg.members()) {
            for (const std::string& gate : member_gates(member))
                leave_copy(plan, spec, member, gate);
        }
    }

    /// The RAID layer loads the gates of the members that enter its array.
    void build(DevicePlan& plan, const LegSpec& spec) const override {
        const Members entering = model::has_raid(spec.volume.redundancy())
                                     ? entering_members(plan, spec.leg)
                                     : Members();
        const auto only_gate = gate_below_new_pool(plan, spec);
        for (const v1::LogicalDisk& member : spec.leg.members()) {
            if (member.has_successor())
                plan.build(kCopyKind.dm_uuid(member.successor().uuid()));
            for (const std::string& gate : member_gates(member)) {
                if (gate == only_gate)
                    plan.load(for_assembly(plan.wanted.dm.at(gate)));
                else if (std::ranges::count(entering, &member) == 0)
                    plan.build(gate);
            }
        }
        for (const v1::LogicalDisk& member : spec.leg.members())
            revive(plan, member);
    }

    void finish_build(DevicePlan& plan, const LegSpec& spec) const override {
        if (const auto gate = gate_below_new_pool(plan, spec))
            plan.add(HoldErrors{.uuid = kThinKind.dm_uuid(spec.leg.uuid()), .gates = {*gate}});
    }
};

}  // namespace

std::vector<std::string> member_gates(const v1::LogicalDisk& member) {
    return {kRmetaKind.dm_uuid(model::gate_uuid(member)),
            kRdataKind.dm_uuid(model::gate_uuid(member))};
}

DmDevice only_member_gate(const v1::Volume& volume, const v1::Leg& leg,
                          const v1::LogicalDisk& member, const std::string& below) {
    return make_device(
        kRdataKind, model::gate_uuid(member), gate_bytes(volume, member), "dnvme",
        member_gate(leg, below, 0,
                    with_checksums(member, below,
                                   {DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_PASS_MEDIUM_ERRORS})));
}

std::string origin_gate_uuid(const v1::Volume& volume) {
    return kRdataKind.dm_uuid(volume.origin().uuid());
}

DmDevice origin_gate(const v1::Volume& volume, const std::string& path) {
    return make_device(
        kRdataKind, volume.origin().uuid(), volume.origin().size_bytes(), "dnvme",
        member_gate(volume.legs(0), device_reference(path), 0,
                    {DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_PASS_MEDIUM_ERRORS, DNVME_OPT_READ_ONLY}));
}

bool is_origin_gate(const DmDevice& device) {
    return !device.table.empty() && device.table[0].params.ends_with(DNVME_OPT_READ_ONLY) &&
           is_kind(device.uuid, kRdataKind);
}

DmDevice for_assembly(DmDevice gate) {
    return with_word(std::move(gate), DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_HOLD_ON_ERROR_LATER);
}

DmDevice as_assembled(DmDevice gate) {
    return with_word(std::move(gate), DNVME_OPT_HOLD_ON_ERROR_LATER, DNVME_OPT_HOLD_ON_ERROR);
}

bool is_in_array(const KernelState& state, const v1::Leg& leg, const v1::LogicalDisk& member) {
    const DmDevice* raid = kRaidKind.find(state, leg.uuid());
    return raid != nullptr && is_stacked_on(*raid, kRdataKind.dm_uuid(model::gate_uuid(member)));
}

Members entering_members(const DevicePlan& plan, const v1::Leg& leg) {
    const bool is_new = plan.create.contains(kRaidKind.dm_uuid(leg.uuid()));
    Members members;
    for (const v1::LogicalDisk& member : leg.members()) {
        if (is_in_array(plan.wanted, leg, member) &&
            (is_new || !is_in_array(plan.actual, leg, member)))
            members.push_back(&member);
    }
    return members;
}

std::unique_ptr<Layer> make_member_gate_layer(const Layer* lower) {
    return std::make_unique<MemberGateLayer>(lower);
}

}  // namespace dnvme::plan
