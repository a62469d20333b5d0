// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/stack.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "base/words.h"
#include "model/moves.h"
#include "plan/layers/crypt/crypt.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::plan {

namespace {

using Layers = std::vector<std::unique_ptr<Layer>>;

/// The stack, bottom-up.
const Layers& layers() {
    static const Layers kLayers = [] {
        Layers stack;
        for (const auto make :
             {make_disk_gate_layer, make_member_gate_layer, make_raid_layer, make_crypt_layer,
              make_pool_layer, make_thin_layer, make_lease_gate_layer, make_frontend_layer})
            stack.push_back(make(stack.empty() ? nullptr : stack.back().get()));
        return stack;
    }();
    return kLayers;
}

void add_parts(Scope scope, const std::string& uuid, std::vector<std::string>& parts) {
    for (const auto& layer : layers()) {
        if (layer->scope() != scope)
            continue;
        for (const DeviceKind& device : layer->kinds())
            parts.push_back(model::dm_uuid(device.kind, uuid));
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
            plan.add(WipeDm{.uuid = model::dm_uuid(model::DmKind::gate, member.uuid()),
                            .offset_bytes = 0,
                            .length_bytes = bytes});
    }
}

}  // namespace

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

bool is_capable(std::string_view dm_uuid, bool DeviceKind::*capability) {
    return std::ranges::any_of(layers(), [&](const auto& layer) {
        return std::ranges::any_of(layer->kinds(), [&](const DeviceKind& device) {
            return device.*capability && model::is_kind(dm_uuid, {device.kind});
        });
    });
}

std::vector<DmDevice> member_devices(const LegSpec& spec, const v1::LogicalDisk& member) {
    std::vector<DmDevice> devices;
    for (const auto& layer : layers())
        layer->add_member_devices(spec, member, devices);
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

std::vector<const char*> modules_of(const v1::Volume& volume) {
    std::vector<const char*> modules;
    for (const auto& layer : layers())
        std::ranges::copy(layer->modules(volume), std::back_inserter(modules));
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
        for (const std::string& uuid : member_parts(member)) {
            if (model::is_base(spec.volume))
                plan.build(uuid);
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

}  // namespace dnvme::plan
