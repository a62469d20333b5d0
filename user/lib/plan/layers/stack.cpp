// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/stack.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "base/words.h"
#include "model/checksums.h"
#include "model/moves.h"

namespace dnvme::plan {

namespace {

struct Stack {
    explicit Stack(const std::vector<LayerFactory>& factories) {
        for (const LayerFactory make : factories) {
            layers.push_back(make(layers.empty() ? nullptr : layers.back().get()));
            std::ranges::copy(layers.back()->kinds(), std::back_inserter(kinds));
        }
    }

    std::vector<std::unique_ptr<Layer>> layers;
    std::vector<DeviceKind> kinds;
};

/// Never destroyed, because the thread of an abandoned step may still use it during the exit.
Stack& the_stack() {
    static auto* const stack = new Stack(standard_stack());
    return *stack;
}

const std::vector<std::unique_ptr<Layer>>& layers() {
    return the_stack().layers;
}

/// The members of a multi-active volume are volumes, so the layers at the disks take no space.
bool takes_space(const Layer& layer, const model::Shape& shape, Scope top) {
    return layer.scope() <= top &&
           (layer.scope() != Scope::disk || shape.redundancy != v1::REDUNDANCY_MULTI_ACTIVE);
}

void add_parts(Scope scope, const std::string& uuid, std::vector<std::string>& parts) {
    for (const auto& layer : layers()) {
        if (layer->scope() != scope)
            continue;
        for (const DeviceKind& kind : layer->kinds())
            parts.push_back(kind.dm_uuid(uuid));
    }
}

void add_member_devices(Scope scope, const LegSpec& spec, const v1::LogicalDisk& member,
                        std::vector<DmDevice>& devices) {
    for (const auto& layer : layers()) {
        if (layer->scope() == scope)
            layer->add_member_devices(spec, member, devices);
    }
}

/// Whether the layer is between the disks and the frontend, and @p volume manages its devices.
bool is_managed_by(const Layer& layer, const v1::Volume& volume) {
    return layer.scope() == Scope::thin ||
           (model::is_base(volume) &&
            (layer.scope() == Scope::member || layer.scope() == Scope::leg));
}

void run_layers(void (Layer::*step)(DevicePlan&, const LegSpec&) const, DevicePlan& plan,
                const LegSpec& spec) {
    for (const auto& layer : layers()) {
        if (is_managed_by(*layer, spec.volume))
            (*layer.*step)(plan, spec);
    }
}

/// Old data at the start of a member would be taken for a superblock.
void wipe_members(DevicePlan& plan, const LegSpec& spec) {
    std::uint64_t bytes = 0;
    for (const auto& layer : layers())
        bytes += layer->superblock_bytes(spec.volume);
    for (const v1::LogicalDisk& member : spec.leg.members()) {
        if (plan.wanted.connections.contains(model::logical_disk_nqn(member.uuid())))
            plan.add(WipeRemote{
                .logical_disk = member.uuid(), .offset_bytes = 0, .length_bytes = bytes});
        else
            plan.add(WipeDm{.uuid = kGateKind.dm_uuid(member.uuid()),
                            .offset_bytes = 0,
                            .length_bytes = bytes});
    }
}

}  // namespace

std::vector<LayerFactory> standard_stack() {
    return {
        make_slices_layer, make_checksum_layer,   make_disk_gate_layer, make_member_gate_layer,
        make_raid_layer,   make_crypt_layer,      make_pool_layer,      make_balloon_layer,
        make_thin_layer,   make_lease_gate_layer, make_copy_layer,      make_frontend_layer,
    };
}

void replace_stack(const std::vector<LayerFactory>& factories) {
    the_stack() = Stack(factories);
}

const std::vector<DeviceKind>& all_kinds() {
    return the_stack().kinds;
}

std::uint64_t member_bytes_for(const model::Shape& shape, Scope top, std::uint64_t bytes) {
    for (auto layer = layers().rbegin(); layer != layers().rend(); ++layer) {
        if (takes_space(**layer, shape, top))
            bytes = (*layer)->bytes_below(shape, bytes);
    }
    return bytes;
}

std::uint64_t capacity_of(const model::Shape& shape, Scope top, std::uint64_t member_bytes) {
    std::uint64_t bytes = member_bytes;
    for (const auto& layer : layers()) {
        if (takes_space(*layer, shape, top))
            bytes = layer->bytes_above(shape, bytes);
    }
    return bytes;
}

std::uint64_t gate_bytes(const v1::Volume& volume, const v1::LogicalDisk& member) {
    return capacity_of(model::shape_of(volume).value_or(model::Shape()), Scope::disk,
                       model::data_bytes(member));
}

std::vector<std::string> member_parts(const v1::LogicalDisk& member) {
    std::vector<std::string> parts;
    add_parts(Scope::disk, member.uuid(), parts);
    return parts;
}

std::vector<std::string> leg_parts(const v1::Leg& leg) {
    std::vector<std::string> parts;
    for (const v1::LogicalDisk& member : leg.members())
        add_parts(Scope::member, model::gate_uuid(member), parts);
    add_parts(Scope::leg, leg.uuid(), parts);
    add_parts(Scope::thin, leg.uuid(), parts);
    return parts;
}

std::vector<std::string> all_parts(const v1::Volume& volume) {
    std::vector<std::string> parts;
    for (const v1::Leg& leg : volume.legs()) {
        if (!model::is_base(volume)) {
            add_parts(Scope::thin, thin_uuid(volume, leg), parts);
            continue;
        }
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg))
            add_parts(Scope::disk, member.uuid(), parts);
        std::ranges::move(leg_parts(leg), std::back_inserter(parts));
    }
    if (volume.has_origin())
        parts.push_back(origin_gate_uuid(volume));
    std::ranges::move(frontend_parts(volume), std::back_inserter(parts));
    return parts;
}

std::vector<DmDevice> disk_devices(const LegSpec& spec, const v1::LogicalDisk& member) {
    std::vector<DmDevice> devices;
    add_member_devices(Scope::disk, spec, member, devices);
    return devices;
}

std::vector<DmDevice> member_devices(const LegSpec& spec, const v1::LogicalDisk& member) {
    std::vector<DmDevice> devices;
    if (spec.copies(member) && !spec.remote.contains(member.successor().uuid()))
        devices = disk_devices(spec, member.successor());
    if (!spec.remote.contains(member.uuid()))
        std::ranges::move(disk_devices(spec, member), std::back_inserter(devices));
    add_member_devices(Scope::member, spec, member, devices);
    return devices;
}

std::vector<DmDevice> leg_devices(const LegSpec& spec) {
    std::vector<DmDevice> devices;
    for (const v1::LogicalDisk& member : spec.leg.members()) {
        if (model::is_base(spec.volume) && !spec.left_out.contains(member.uuid()))
            std::ranges::move(member_devices(spec, member), std::back_inserter(devices));
    }
    for (const auto& layer : layers()) {
        if (is_managed_by(*layer, spec.volume))
            layer->add_leg_devices(spec, devices);
    }
    return devices;
}

DmDevice frontend_device(const v1::Volume& volume, std::uint32_t controller,
                         std::uint32_t drain_ms) {
    return stripe_device(volume, controller, drain_ms, [&](const v1::Leg& leg) {
        return layers().back()->below({.volume = volume, .leg = leg});
    });
}

std::vector<const char*> modules_of(const v1::Volume& volume, Scope top) {
    std::vector<const char*> modules;
    for (const auto& layer : layers()) {
        if (layer->scope() <= top)
            std::ranges::copy(layer->modules(volume), std::back_inserter(modules));
    }
    return modules;
}

void drop_members(DevicePlan& plan, const std::vector<LegSpec>& legs) {
    for (const LegSpec& spec : legs)
        run_layers(&Layer::drop_members, plan, spec);
    for (const LegSpec& spec : legs)
        run_layers(&Layer::finish_drop, plan, spec);
}

void build_leg(DevicePlan& plan, const LegSpec& spec) {
    for (const v1::LogicalDisk& member : model::LogicalDisks(spec.leg)) {
        for (const auto& layer : layers()) {
            if (layer->scope() == Scope::disk && model::is_base(spec.volume))
                layer->build_member(plan, spec, member);
        }
    }
    if (spec.is_unformatted)
        wipe_members(plan, spec);
    run_layers(&Layer::build, plan, spec);
    run_layers(&Layer::finish_build, plan, spec);
}

std::string normalise_params(std::string_view type, std::string_view params) {
    std::vector<std::string> words = split_words(params);
    for (const auto& layer : layers())
        layer->normalise(type, words);
    return join_words(words);
}

std::vector<SizeRequirement> size_requirements(const DmTarget& target) {
    std::vector<SizeRequirement> sizes;
    for (const auto& layer : layers())
        std::ranges::move(layer->requirements(target), std::back_inserter(sizes));
    return sizes;
}

bool needs_status(const DmDevice& device, bool has_had_event) {
    for (const auto& layer : layers()) {
        for (const DeviceKind& kind : layer->kinds()) {
            if (is_kind(device.uuid, kind))
                return kind.has_status || layer->needs_status(device, has_had_event);
        }
    }
    return false;
}

Status read_status(const DmTarget& status, DmDevice& device) {
    for (const auto& layer : layers()) {
        if (Status read = layer->read_status(status, device); !read)
            return pass(read.error(), device.name);
    }
    return {};
}

void reset_status(DmDevice& device) {
    for (const auto& layer : layers())
        layer->reset_status(device);
}

Status simulate(const SimulatedNode& node, const Action& action) {
    for (const auto& layer : layers()) {
        if (Status accepted = layer->simulate(node, action); !accepted)
            return accepted;
    }
    return {};
}

LayerHealth health_of_layers(const KernelState& actual, const v1::Volume& volume,
                             const std::string& node) {
    LayerHealth worst;
    for (const auto& layer : layers()) {
        LayerHealth health = layer->health(actual, volume, node);
        if (health.health == v1::HEALTH_DOWN)
            return health;
        if (worst.health == v1::HEALTH_OK)
            worst = std::move(health);
    }
    return worst;
}

}  // namespace dnvme::plan
