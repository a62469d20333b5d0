// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/names.h"
#include "plan/layers/device_plan.h"

namespace dnvme::plan {

/// Uuids of the members of a leg that are on other nodes.
using RemoteMembers = std::set<std::string>;
/// Uuids of the members that a leg runs without, and of the successors to which it does not copy.
using LeftOut = std::set<std::string>;

/// One leg as one node builds it.
struct LegSpec {
    const v1::Volume& volume;
    const v1::Leg& leg;
    RemoteMembers remote{};
    LeftOut left_out{};
    std::uint32_t drain_ms = 0;   ///< drain timeout of the gates
    bool confirm_reads = false;   ///< see lease_device()
    bool is_unformatted = false;  ///< it is assembled for the first time
    bool is_pending = false;      ///< this plan creates the v1::Volume.pending_thin
    keys::Secret key{};           ///< see DmDevice::key

    /// Whether the gates of @p member are stacked on a copy to its successor.
    [[nodiscard]] bool copies(const v1::LogicalDisk& member) const {
        return model::is_copying(member) && !left_out.contains(member.successor().uuid());
    }
};

/// The uuid of a volume's devices of the scope thin.
inline std::string thin_uuid(const v1::Volume& volume, const v1::Leg& leg) {
    return model::own_uuid(volume, leg.uuid());
}

/// How many instances of a layer exist, and whose uuid their devices carry.
enum class Scope {
    disk,       ///< one for each member, on the node of its disk
    member,     ///< one for each member, on the owner's node
    leg,        ///< one for each leg
    thin,       ///< one for each leg of each volume; see thin_uuid()
    controller  ///< one for each controller
};

/// One kind of device of a layer, and the steps that a plan may apply to it.
struct DeviceKind {
    model::DmKind kind;
    bool can_fence = false;    ///< Fence and FailAll
    bool can_wipe = false;     ///< WipeDm
    bool can_fail = false;     ///< FailMember
    bool can_release = false;  ///< ReleaseMember
};

/// The least size that a target needs of a device below it.
struct SizeRequirement {
    std::string reference;
    std::uint64_t sectors = 0;
};

/// One block layer of a volume: its devices, their tables, and the steps that build them. Layers
/// are pure and have no state. stack.h puts them in order and applies them.
///
/// To add a layer, implement this interface in a new folder, name its devices in model::DmKind, and
/// insert it in stack.cpp. The executor needs a change only for a new type of step.
class Layer {
  public:
    /// @p lower is the layer below, or null. @p kinds are listed bottom-up.
    Layer(const Layer* lower, Scope scope, std::vector<DeviceKind> kinds)
        : lower_(lower), scope_(scope), kinds_(std::move(kinds)) {}
    Layer(const Layer&) = delete;
    Layer& operator=(const Layer&) = delete;
    virtual ~Layer() = default;

    [[nodiscard]] Scope scope() const { return scope_; }
    [[nodiscard]] const std::vector<DeviceKind>& kinds() const { return kinds_; }

    // The desired state.

    /// The reference through which the next layer accesses the leg. For a layer that exists for
    /// each member, it refers to the first member. A layer that the leg does not use returns
    /// below().
    [[nodiscard]] virtual std::string top(const LegSpec& spec) const { return below(spec); }
    [[nodiscard]] std::string below(const LegSpec& spec) const { return lower_->top(spec); }
    /// Appends the devices of one member, for the scopes disk and member.
    virtual void add_member_devices(const LegSpec& /*spec*/, const v1::LogicalDisk& /*member*/,
                                    std::vector<DmDevice>& /*devices*/) const {}
    /// Appends the devices of the scopes leg and thin.
    virtual void add_leg_devices(const LegSpec& /*spec*/,
                                 std::vector<DmDevice>& /*devices*/) const {}
    /// The kernel modules that the layer needs on the owner's node.
    [[nodiscard]] virtual std::vector<const char*> modules(const v1::Volume& /*volume*/) const {
        return {};
    }
    /// The bytes at the start of the layer's space that must be zero before the first assembly.
    [[nodiscard]] virtual std::uint64_t superblock_bytes(const v1::Volume& /*volume*/) const {
        return 0;
    }

    // The steps of a plan, in the order of the calls. Only the scopes member, leg and thin are
    // called, and only the last one for a volume that is not the base of its leg set.

    /// Stops using stale and removed members. This precedes every step that waits for I/O.
    virtual void drop_members(DevicePlan& /*plan*/, const LegSpec& /*spec*/) const {}
    /// Called after drop_members() of all legs of the volume, for steps that may be refused.
    virtual void finish_drop(DevicePlan& /*plan*/, const LegSpec& /*spec*/) const {}
    /// Creates or reloads the devices. The lower layers are built.
    virtual void build(DevicePlan& plan, const LegSpec& spec) const {
        for (const DeviceKind& device : kinds_)
            plan.build(model::dm_uuid(device.kind, thin_uuid(spec.volume, spec.leg)));
    }
    /// Called when all layers of the leg are built.
    virtual void finish_build(DevicePlan& /*plan*/, const LegSpec& /*spec*/) const {}

    // The syntax of the layer's dm targets. Both functions ignore other types of target.

    /// Changes the parameters of a target to the form in which tables are compared.
    virtual void normalise(std::string_view /*type*/, std::vector<std::string>& /*words*/) const {}
    /// The sizes that the kernel requires before it loads @p target.
    [[nodiscard]] virtual std::vector<SizeRequirement> requirements(
        const DmTarget& /*target*/) const {
        return {};
    }

  private:
    const Layer* lower_;
    Scope scope_;
    std::vector<DeviceKind> kinds_;
};

}  // namespace dnvme::plan
