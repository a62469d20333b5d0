// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dnvme/v1/records.pb.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "plan/layers/device.h"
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
    disk,       ///< one for each member and successor, on the node of its disk
    member,     ///< one for each member, on the owner's node; see model::gate_uuid()
    leg,        ///< one for each leg
    thin,       ///< one for each leg of each volume; see thin_uuid()
    copy,       ///< one for each volume or member that is being copied; see copy/copy.h
    controller  ///< one for each controller
};

/// The least size that a target needs of a device below it.
struct SizeRequirement {
    std::string reference;
    std::uint64_t sectors = 0;
};

/// The meaning of the status of a layer's devices for a volume.
struct LayerHealth {
    v1::Health health = v1::HEALTH_OK;
    std::string reason{};
};

/// The state of the simulated kernel before a step.
struct SimulatedNode {
    const KernelState& kernel;
    /// The ids that targets have stored on a device, by its reference. They survive a reboot.
    const std::map<std::string, std::set<std::uint32_t>>& stored_ids;
    bool shares_disks = false;  ///< other processes may have stored further ids
};

/// One block layer of a volume: its devices, their space, tables and status, the steps that build
/// them, and their simulation. Layers are pure and have no state. stack.h puts them in order and
/// applies them.
///
/// Documentation/internals/architecture.md says how to add a layer.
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
    /// Appends the devices of one member, for the scopes disk and member. In the scope disk, they
    /// are stacked on the last of @p devices.
    virtual void add_member_devices(const LegSpec& /*spec*/, const v1::LogicalDisk& /*member*/,
                                    std::vector<DmDevice>& /*devices*/) const {}
    /// Appends the devices of the scopes leg and thin.
    virtual void add_leg_devices(const LegSpec& /*spec*/,
                                 std::vector<DmDevice>& /*devices*/) const {}
    /// The kernel modules that the layer needs on each node that has its devices.
    [[nodiscard]] virtual std::vector<const char*> modules(const v1::Volume& /*volume*/) const {
        return {};
    }

    // The space, for the layers below the pool with the scope disk or leg. All sizes of members
    // must be multiples of 1 MiB.

    /// The size that each device below must have for the layer to offer @p bytes.
    [[nodiscard]] virtual std::uint64_t bytes_below(const model::Shape& /*shape*/,
                                                    std::uint64_t bytes) const {
        return bytes;
    }
    /// Inverse of bytes_below().
    [[nodiscard]] virtual std::uint64_t bytes_above(const model::Shape& /*shape*/,
                                                    std::uint64_t bytes) const {
        return bytes;
    }
    /// The bytes at the start of the layer's space that must be zero before the first assembly.
    /// They are wiped through the disk gates, so this is not for the scope disk.
    [[nodiscard]] virtual std::uint64_t superblock_bytes(const v1::Volume& /*volume*/) const {
        return 0;
    }

    // The steps of a plan, in the order of the calls. Except for build_member(), only the scopes
    // member, leg and thin are called, and only thin for a volume that is not the base of its leg
    // set.

    /// Stops using stale and removed members. This precedes every step that waits for I/O.
    virtual void drop_members(DevicePlan& /*plan*/, const LegSpec& /*spec*/) const {}
    /// Called after drop_members() of all legs of the volume, for steps that may be refused.
    virtual void finish_drop(DevicePlan& /*plan*/, const LegSpec& /*spec*/) const {}
    /// Creates, formats or reloads the devices of one member, for the scope disk.
    virtual void build_member(DevicePlan& plan, const LegSpec& /*spec*/,
                              const v1::LogicalDisk& member) const {
        for (const DeviceKind& kind : kinds_)
            plan.build(kind.dm_uuid(member.uuid()));
    }
    /// Creates, formats or reloads the devices. The lower layers are built.
    virtual void build(DevicePlan& plan, const LegSpec& spec) const {
        for (const DeviceKind& kind : kinds_)
            plan.build(kind.dm_uuid(thin_uuid(spec.volume, spec.leg)));
    }
    /// Called when all layers of the leg are built.
    virtual void finish_build(DevicePlan& /*plan*/, const LegSpec& /*spec*/) const {}

    // The status.

    /// Whether a probe reads the status of @p device, whose kind belongs to this layer and lacks
    /// DeviceKind::has_status.
    [[nodiscard]] virtual bool needs_status(const DmDevice& /*device*/,
                                            bool /*has_had_event*/) const {
        return false;
    }
    /// The health of @p volume according to the devices of this layer on its owner @p node.
    [[nodiscard]] virtual LayerHealth health(const KernelState& /*actual*/,
                                             const v1::Volume& /*volume*/,
                                             const std::string& /*node*/) const {
        return {};
    }

    // The layer's dm targets. These functions ignore other types of target and other steps.

    /// Parses the status line @p status into @p device. Errors: internal.
    virtual Status read_status(const DmTarget& /*status*/, DmDevice& /*device*/) const {
        return {};
    }
    /// Gives @p device the status that it has directly after its table is loaded.
    virtual void reset_status(DmDevice& /*device*/) const {}
    /// Rejects a step that the kernel would reject, with the kernel's errno. The simulator itself
    /// checks that the devices in a table exist and meet requirements().
    virtual Status simulate(const SimulatedNode& /*node*/, const Action& /*action*/) const {
        return {};
    }
    /// Changes the parameters of a target to the form in which tables are compared.
    virtual void normalise(std::string_view /*type*/, std::vector<std::string>& /*words*/) const {}
    /// The sizes that the kernel requires before it loads @p target.
    [[nodiscard]] virtual std::vector<SizeRequirement> requirements(
        const DmTarget& /*target*/) const {
        return {};
    }

  protected:
    /// Precondition: this is not the lowest layer.
    [[nodiscard]] const Layer& lower() const { return *lower_; }

  private:
    const Layer* lower_;
    Scope scope_;
    std::vector<DeviceKind> kinds_;
};

}  // namespace dnvme::plan
