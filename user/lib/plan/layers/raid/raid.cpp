// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/raid/raid.h"

#include <algorithm>
#include <bit>
#include <iterator>

#include <fmt/format.h>

#include "base/size.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {

namespace {

/// A write to a clean region of the write-intent bitmap costs a bitmap write first. With this many
/// regions, scattered writes keep nearly all of them dirty.
/// Documentation/admin-guide/performance.md explains the trade-off.
constexpr std::uint64_t kRegions = 512;
constexpr std::uint64_t kMinRegion = 4 * model::kMiB;
/// Limits the resync that a single write can cause.
constexpr std::uint64_t kMaxRegion = model::kGiB;

/// The bytes that the bitmap covers. A thin leg may grow to its full size.
std::uint64_t covered_bytes(const LegLayout& leg, const model::Shape& shape) {
    return std::max(raid_bytes(capacity_of(shape, Scope::disk, leg.member), shape), leg.size);
}

const char* raid_module(v1::Redundancy redundancy) {
    if (model::has_parity(redundancy))
        return "raid456";
    return redundancy == v1::REDUNDANCY_RAID10 ? "raid10" : "raid1";
}

std::string array_of(const v1::Leg& leg) {
    return kRaidKind.dm_uuid(leg.uuid());
}

/// The gates that a running array loses. Their members may no longer be in the leg's record.
std::vector<std::string> leaving_gates(const DevicePlan& plan, const v1::Leg& leg) {
    const std::string raid = array_of(leg);
    if (!plan.reload.contains(raid))
        return {};
    const auto stay = dm_devices_below(plan.wanted.dm.at(raid));
    std::vector<std::string> gates;
    for (const std::string& gate : dm_devices_below(plan.actual.dm.at(raid))) {
        if (!stay.contains(gate))
            gates.push_back(gate);
    }
    return gates;
}

/// Stops all I/O to members that are in the array but no longer in the leg, even while the volume
/// is down: their space may have been reallocated.
void fail_dropped(DevicePlan& plan, const LegSpec& spec) {
    const auto array = plan.actual.dm.find(array_of(spec.leg));
    if (array == plan.actual.dm.end())
        return;
    std::set<std::string> gates = dm_devices_below(array->second);
    for (const v1::LogicalDisk& member : spec.leg.members()) {
        for (const std::string& gate : member_gates(member))
            gates.erase(gate);
    }
    for (const std::string& gate : gates)
        plan.fail_gate(gate);
}

/// A leg that is being released must drain first, and its I/O would wait for stale members.
void fail_stale(DevicePlan& plan, const v1::Leg& leg) {
    for (const v1::LogicalDisk& member : leg.members()) {
        if (member.sync() != v1::LogicalDisk::STALE)
            continue;
        for (const std::string& gate : member_gates(member)) {
            if (plan.remove.contains(gate))
                plan.fail_gate(gate);
        }
    }
}

/// The step that gives a running array the table @p raid. md would continue a rebuild without the
/// bitmap, which on sparse members copies the whole virtual size. Such a member therefore returns
/// anew. In a striped array, the bitmap does not keep the progress reliably.
ReloadDm reloading(const LegSpec& spec, DmDevice raid) {
    const std::vector<std::string> gates = raid_metadata(raid.table[0]);
    ReloadDm reload{.device = std::move(raid)};
    for (int i = 0; spec.leg.has_sparse() && i < spec.leg.members_size(); i++) {
        const v1::LogicalDisk& member = spec.leg.members(i);
        if (member.sync() != v1::LogicalDisk::REBUILDING ||
            gates.at(static_cast<std::size_t>(i)).empty())
            continue;
        reload.returning.insert(i);
        reload.marks_allocated |=
            !member.bitmap_covers() || model::has_stripes(spec.volume.redundancy());
    }
    return reload;
}

/// The array keeps its size, because its members have not grown yet.
void reload_without_leaving(DevicePlan& plan, const LegSpec& spec) {
    const v1::Leg& leg = spec.leg;
    if (leaving_gates(plan, leg).empty())
        return;
    DmDevice raid = plan.wanted.dm.at(array_of(leg));
    for (const v1::LogicalDisk* member : entering_members(plan, leg))
        raid = without_member(std::move(raid), *member);
    plan.add(reloading(spec, cut_to(raid, plan.actual.dm.at(raid.uuid).sectors())));
}

/// Takes the pool of a leg without redundancy off a member gate that is removed, as after a move.
/// The pool keeps its size, because its new base may not have grown yet.
void leave_gate(DevicePlan& plan, const v1::Leg& leg) {
    if (plan.remove.empty())
        return;
    for (const std::string& uuid : array_holders(leg)) {
        if (!plan.reload.contains(uuid) || !plan.loses_base(uuid))
            continue;
        const DmDevice& wanted = plan.wanted.dm.at(uuid);
        plan.add(ReloadDm{.device = cut_to(wanted, plan.actual.dm.at(uuid).sectors())});
        if (!plan.grows(wanted))
            plan.moved.insert(uuid);
    }
}

void load_gates_for_assembly(DevicePlan& plan, const v1::LogicalDisk& member) {
    for (const std::string& gate : member_gates(member))
        plan.load(for_assembly(plan.wanted.dm.at(gate)));
}

void hold_errors(DevicePlan& plan, const v1::Leg& leg, const Members& members) {
    std::vector<std::string> gates;
    for (const v1::LogicalDisk* member : members)
        std::ranges::move(member_gates(*member), std::back_inserter(gates));
    if (!gates.empty())
        plan.add(HoldErrors{.uuid = array_of(leg), .gates = std::move(gates)});
}

/// The members of a leg that was in use may differ in the regions that were written last.
void assemble(DevicePlan& plan, const LegSpec& spec, const Members& members) {
    const v1::Redundancy redundancy = spec.volume.redundancy();
    for (const v1::LogicalDisk* member : members)
        load_gates_for_assembly(plan, *member);
    const bool needs_parity =
        model::has_parity(redundancy) && std::ssize(members) < spec.leg.members_size();
    for (const v1::LogicalDisk* member : spec.is_unformatted ? Members() : members) {
        const std::string rmeta = kRmetaKind.dm_uuid(model::gate_uuid(*member));
        if (needs_parity)
            plan.add(TrustParity{.rmeta_uuid = rmeta});
        else
            plan.add(ResyncDirty{.rmeta_uuid = rmeta});
    }
    const DmDevice& raid = plan.wanted.dm.at(array_of(spec.leg));
    plan.add(CreateDm{.device = spec.is_unformatted ? for_first_assembly(raid, redundancy) : raid});
}

/// Adds members to a running array. Each is rebuilt completely, unless the bitmap covers all that
/// it has missed. For sparse members, it does once the allocated regions are marked.
void add_members(DevicePlan& plan, const v1::Leg& leg, const Members& members) {
    std::set<int> rebuilt;
    std::set<int> returning;
    bool marks_allocated = false;
    for (int i = 0; i < leg.members_size(); i++) {
        const v1::LogicalDisk& member = leg.members(i);
        if (std::ranges::count(members, &member) == 0)
            continue;
        load_gates_for_assembly(plan, member);
        const bool returns = member.bitmap_covers() || leg.has_sparse();
        marks_allocated |= returns && !member.bitmap_covers();
        (returns ? returning : rebuilt).insert(i);
        if (!returns)
            plan.add(WipeDm{.uuid = kRmetaKind.dm_uuid(model::gate_uuid(member)),
                            .offset_bytes = 0,
                            .length_bytes = kRaidMetadata});
    }
    const DmDevice& raid = plan.wanted.dm.at(array_of(leg));
    plan.add(ReloadDm{.device = with_rebuild(raid, rebuilt),
                      .returning = returning,
                      .marks_allocated = marks_allocated});
    hold_errors(plan, leg, members);
}

/// Whether a daemon crashed while it assembled the array. The gates get their final tables in this
/// plan. Until then, dm-raid may fail a member unnoticed.
bool has_passed_errors(const DevicePlan& plan, const v1::Leg& leg) {
    return std::ranges::any_of(leg.members(), [&](const v1::LogicalDisk& member) {
        return std::ranges::any_of(member_gates(member), [&](const std::string& gate) {
            return plan.reload.contains(gate) && is_in_array(plan.actual, leg, member) &&
                   as_assembled(plan.actual.dm.at(gate)) != plan.actual.dm.at(gate);
        });
    });
}

class RaidLayer : public Layer {
  public:
    explicit RaidLayer(const Layer* lower) : Layer(lower, Scope::leg, {kRaidKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return model::has_raid(spec.volume.redundancy()) ? kRaidKind.reference(spec.leg.uuid())
                                                         : below(spec);
    }

    void add_leg_devices(const LegSpec& spec, std::vector<DmDevice>& devices) const override {
        if (model::has_raid(spec.volume.redundancy()))
            devices.push_back(raid_device(spec));
    }

    [[nodiscard]] std::vector<const char*> modules(const v1::Volume& volume) const override {
        if (model::has_raid(volume.redundancy()))
            return {"dm_raid", raid_module(volume.redundancy())};
        return {};
    }

    [[nodiscard]] std::uint64_t bytes_below(const model::Shape& shape,
                                            std::uint64_t bytes) const override {
        return model::whole_blocks(model::divide_up(bytes, model::data_members(shape)),
                                   model::kMiB) +
               (model::has_raid(shape.redundancy) ? kRaidMetadata : 0);
    }

    [[nodiscard]] std::uint64_t bytes_above(const model::Shape& shape,
                                            std::uint64_t bytes) const override {
        return model::has_raid(shape.redundancy) ? raid_bytes(bytes, shape) : bytes;
    }

    [[nodiscard]] std::uint64_t superblock_bytes(const v1::Volume& volume) const override {
        return model::has_raid(volume.redundancy()) ? kRaidMetadata : 0;
    }

    void drop_members(DevicePlan& plan, const LegSpec& spec) const override {
        fail_dropped(plan, spec);
        if (model::has_raid(spec.volume.redundancy())) {
            for (const std::string& gate : leaving_gates(plan, spec.leg))
                plan.fail_gate(gate);
            if (!model::has_parity(spec.volume.redundancy()))
                reload_without_leaving(plan, spec);
        } else {
            leave_gate(plan, spec.leg);
        }
        if (!model::is_release_settled(spec.volume))
            fail_stale(plan, spec.leg);
    }

    /// With parity, md refuses the table during a resync. The other legs must not wait for that.
    void finish_drop(DevicePlan& plan, const LegSpec& spec) const override {
        if (model::has_parity(spec.volume.redundancy()))
            reload_without_leaving(plan, spec);
    }

    void build(DevicePlan& plan, const LegSpec& spec) const override {
        if (!model::has_raid(spec.volume.redundancy()))
            return;
        const std::string raid = array_of(spec.leg);
        const Members members = entering_members(plan, spec.leg);
        if (plan.create.contains(raid))
            assemble(plan, spec, members);
        else if (!members.empty())
            add_members(plan, spec.leg, members);
        else if (plan.reload.contains(raid) &&
                 (leaving_gates(plan, spec.leg).empty() || plan.grows(plan.wanted.dm.at(raid))))
            plan.add(reloading(spec, plan.wanted.dm.at(raid)));
    }

    void finish_build(DevicePlan& plan, const LegSpec& spec) const override {
        if (!model::has_raid(spec.volume.redundancy()))
            return;
        if (plan.create.contains(array_of(spec.leg)))
            hold_errors(plan, spec.leg, entering_members(plan, spec.leg));
        else if (has_passed_errors(plan, spec.leg))
            plan.add(HoldErrors{.uuid = array_of(spec.leg), .gates = {}});
    }

    /// The member states of an array are meaningless while it is suspended or stuck while
    /// suspending.
    [[nodiscard]] LayerHealth health(const KernelState& actual, const v1::Volume& volume,
                                     const std::string& node) const override {
        for (const v1::Leg& leg : volume.legs()) {
            const DmDevice* array = kRaidKind.find(actual, leg.uuid());
            if (array != nullptr && (array->suspended || array->is_busy))
                return {v1::HEALTH_DOWN,
                        "holds I/O: a RAID array is stuck in a reconfiguration, probably because a "
                        "member does not answer; if this persists although all members answer, see "
                        "the kernel log on node " +
                            node};
        }
        return {};
    }

    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type != "raid")
            return {};
        return parse_raid_status(status.params).map([&](const RaidStatus& raid) {
            device.raid =
                RaidHealth{.letters = raid.health,
                           .idle = raid.sync_action == "idle",
                           .synced_sectors = raid.synced_sectors,
                           .total_sectors = raid.total_sectors,
                           .resyncs = raid.sync_action == "resync" || raid.sync_action == "repair"};
        });
    }

    void reset_status(DmDevice& device) const override { device.raid.reset(); }

    void normalise(std::string_view type, std::vector<std::string>& words) const override {
        if (type == "raid")
            words = normalise_raid(words);
    }

    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        return target.type == "raid" ? raid_requirements(target) : std::vector<SizeRequirement>();
    }
};

}  // namespace

std::unique_ptr<Layer> make_raid_layer(const Layer* lower) {
    return std::make_unique<RaidLayer>(lower);
}

std::uint64_t raid_bytes(std::uint64_t gate_bytes, const model::Shape& shape) {
    return (gate_bytes - kRaidMetadata) * model::data_members(shape);
}

std::uint64_t raid_region(const LegLayout& leg, const model::Shape& shape) {
    const std::uint64_t bytes = covered_bytes(leg, shape);
    return std::max(
        std::clamp(std::bit_ceil(model::divide_up(bytes, kRegions)), kMinRegion, kMaxRegion),
        std::bit_ceil(model::divide_up(bytes, kMaxRegions)));
}

std::uint64_t largest_member(const v1::Leg& leg, const model::Shape& shape) {
    if (!model::has_raid(shape.redundancy))
        return UINT64_MAX;
    const std::uint64_t each = kMaxRegions * leg.region_bytes() / model::data_members(shape);
    return kRaidMetadata + each / model::kMiB * model::kMiB;
}

Status check_regions(const v1::Volume& volume, const LegLayout& leg) {
    const std::uint64_t most = kMaxRegions * volume.legs(0).region_bytes();
    if (!model::has_raid(volume.redundancy()) ||
        covered_bytes(leg, *model::shape_of(volume)) <= most)
        return {};
    return fail(
        Code::invalid,
        fmt::format(
            "the write-intent bitmap of its legs covers at most {} per leg: create a new volume",
            format_size(most)));
}

const RaidHealth* raid_health(const KernelState& actual, const v1::Leg& leg) {
    const DmDevice* array = kRaidKind.find(actual, leg.uuid());
    return array != nullptr && array->raid ? &*array->raid : nullptr;
}

}  // namespace dnvme::plan
