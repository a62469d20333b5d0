// SPDX-License-Identifier: Apache-2.0
// Creates a volume from a foreign device. See Documentation/internals/flatten.md.
#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/uuid.h"
#include "model/flatten.h"
#include "model/origins.h"
#include "model/sectors.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/snapshot/flatten.h"
#include "operations/volume/design.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {
namespace {

Status check_request(const v1::ImportVolumeRequest& request) {
    const v1::CreateVolumeRequest& volume = request.volume();
    const v1::ForeignSource& source = request.source();
    if (volume.actives() > 1 || volume.replicas() != 0 || !volume.source().empty() ||
        volume.independent() || volume.mode() > v1::MODE_ACTIVE_STANDBY) {
        return fail(Code::invalid,
                    "a device can be imported only into a new volume with one active controller: "
                    "omit --actives, --mode and --replicas");
    }
    if (source.device().empty() == source.subsystem_nqn().empty()) {
        return fail(Code::invalid, "name either a device, or a subsystem and its portal");
    }
    if (source.device().empty()) {
        // The NQN becomes part of the options of a connect, and the name of a directory.
        if (source.subsystem_nqn().find_first_of(",/") != std::string::npos) {
            return fail(Code::invalid, "an NQN with a comma or a slash cannot be imported");
        }
        return model::check_nqn(source.subsystem_nqn()).and_then([&] {
            return model::check_portal(source.portal().address(), source.portal().port());
        });
    }
    return request.keep_identity()
               ? fail(Code::invalid,
                      "only a namespace that is named by --subsystem has an identity "
                      "that can be kept: omit --keep-identity")
               : Status();
}

Result<sys::ForeignDevice> inspect_device(const Context& context, const v1::Origin& origin) {
    const auto device = check_here(context, origin.node()).and_then([&] {
        return context.disks.inspect(origin.source().device());
    });
    if (!device) {
        return pass(device.error());
    }
    if (!device->label_uuid.empty()) {
        return fail(Code::invalid, "it is a disk of dnvme: name the device that has your data");
    }
    if (!device->in_use.empty()) {
        return fail(Code::precondition,
                    fmt::format("it is {}: stop all its users first", device->in_use));
    }
    return context.disks.find_foreign(origin.source());
}

/// A node has one connection to a subsystem, and one subsystem with each NQN.
Status check_subsystem_free(const model::Cluster& cluster, const v1::ImportVolumeRequest& request) {
    const v1::ForeignSource& source = request.source();
    for (const auto& [name, volume] : cluster.volumes) {
        const v1::ForeignSource& other = volume.origin().source();
        if (model::exported_nqn(volume, model::controllers_of(volume).front()) ==
            source.subsystem_nqn()) {
            return fail(Code::exists, fmt::format("volume '{}' already has that NQN", name));
        }
        if (other.subsystem_nqn() == source.subsystem_nqn() &&
            other.portal().SerializeAsString() != source.portal().SerializeAsString()) {
            return fail(Code::conflict,
                        fmt::format("volume '{}' is being imported through another portal of that "
                                    "subsystem: use the same one",
                                    name));
        }
    }
    return {};
}

Result<sys::ForeignDevice> inspect_subsystem(const Context& context,
                                             const v1::ImportVolumeRequest& request) {
    auto device = check_subsystem_free(context.cluster, request)
                      .and_then([&] { return find(context.cluster.nodes, "node", context.node); })
                      .and_then([&](const v1::Node& self) {
                          return context.disks.inspect_namespace(request.source(),
                                                                 model::node_nqn(self.uuid()));
                      });
    if (device && request.keep_identity() && !device->why_not_stretchable.empty()) {
        return fail(
            Code::precondition,
            fmt::format("its identity cannot be kept, because {}: omit --keep-identity, and "
                        "connect the hosts to the new volume",
                        device->why_not_stretchable));
    }
    return device;
}

/// Returns the spec for the finished volume, with the values that follow from @p device.
Result<v1::VolumeSpec> fit_to(const sys::ForeignDevice& device, const v1::Origin& origin,
                              v1::VolumeSpec spec) {
    if (!model::is_sector_size(device.sector_bytes) ||
        (spec.sector_bytes() != 0 && spec.sector_bytes() != device.sector_bytes)) {
        return fail(Code::invalid,
                    fmt::format("its sectors have {} bytes: the volume must have the same sector "
                                "size, and only 512 and 4096 are supported",
                                device.sector_bytes));
    }
    if (device.size_bytes == 0) {
        return fail(Code::invalid, "it is empty");
    }
    if (spec.size_bytes() != 0 && spec.size_bytes() < device.size_bytes) {
        return fail(Code::invalid, fmt::format("it has {}, and the volume cannot be smaller",
                                               format_size(device.size_bytes)));
    }
    spec.set_size_bytes(std::max(spec.size_bytes(), device.size_bytes));
    spec.set_sector_bytes(device.sector_bytes);
    if (!origin.node().empty()) {
        spec.set_node(origin.node());
    }
    return spec;
}

/// The volume starts with one thin leg for the writes of its hosts. That leg has the redundancy and
/// the controllers of @p finished.
v1::VolumeSpec for_overlay(v1::VolumeSpec spec, const v1::Volume& finished) {
    spec.set_size_bytes(finished.size_bytes());
    spec.set_redundancy(finished.redundancy());
    spec.set_legs(1);
    spec.set_thin(true);
    spec.clear_preallocate();
    auto& pins = *spec.mutable_pins();
    pins.erase(
        std::remove_if(pins.begin(), pins.end(), [](const auto& pin) { return pin.leg() != 0; }),
        pins.end());
    return spec;
}

/// How the legs of @p finished differ from the overlay.
v1::VolumeSpec for_filling(v1::VolumeSpec spec, const v1::Volume& finished) {
    spec.set_legs(static_cast<std::uint32_t>(finished.legs_size()));
    spec.set_thin(spec.thin());
    spec.mutable_placement()->clear_preferred_site();
    return spec;
}

/// A kernel has one subsystem with each NQN, so the controller would replace the old export.
Status check_target_has_no_controller(const model::Cluster& cluster, const v1::Volume& volume) {
    const std::string& address = volume.origin().source().portal().address();
    for (const std::string& node : model::Topology(cluster).controller_nodes(volume)) {
        if (std::ranges::count(cluster.nodes.at(node).portals(), address, &v1::Portal::address) !=
            0) {
            return fail(Code::invalid,
                        fmt::format("its target is node '{}', which cannot present the identity "
                                    "twice: choose other nodes with --node and --standby-nodes",
                                    node));
        }
    }
    return {};
}

Status design_import(const Context& context, const v1::ImportVolumeRequest& request,
                     v1::Origin origin, Intent& intent) {
    const std::string& name = request.volume().name();
    const auto device = origin.node().empty() ? inspect_subsystem(context, request)
                                              : inspect_device(context, origin);
    const auto wanted = device.and_then(
        [&](const auto& found) { return fit_to(found, origin, spec_in(request.volume())); });
    const auto whole =
        wanted.and_then([&](const auto& one) { return design_volume(context, name, one); });
    if (!whole) {
        return pass(whole.error());
    }
    const v1::Volume& finished = whole->volumes.front();
    auto overlay = design_volume(context, name, for_overlay(*wanted, finished));
    if (!overlay) {
        return pass(overlay.error());
    }
    origin.set_size_bytes(device->size_bytes);
    origin.set_wwid(device->wwid);
    origin.mutable_source()->set_nsid(device->identity.nsid());
    v1::Volume& volume = overlay->volumes.front();
    *volume.mutable_origin() = origin;
    if (request.keep_identity()) {
        if (auto apart = check_target_has_no_controller(context.cluster, volume); !apart) {
            return apart;
        }
        *volume.mutable_identity() = device->identity;
        model::avoid_id_ranges(volume, {model::id_range_of(device->controller_id)});
    }
    intent.warnings = whole->warnings;
    if (device->wwid.empty()) {
        intent.warnings.push_back(fmt::format(
            "{} has no identifier: make sure that this path names the same device after "
            "a reboot",
            origin.source().device()));
    }
    model::Cluster cluster = context.cluster;
    cluster.volumes[volume.name()] = volume;
    return begin_flatten(context, cluster, name, for_filling(*wanted, finished),
                         request.bytes_per_s(), intent)
        .map([&] { intent.edits.insert(intent.edits.begin(), cluster.volumes.at(volume.name())); });
}

}  // namespace

Result<Intent> import_volume(const Context& context, const v1::ImportVolumeRequest& request) {
    if (auto valid = check_volume_name_free(context.cluster, request.volume().name())
                         .and_then([&] { return check_request(request); })
                         .and_then([&] { return check_copy_rate(request.bytes_per_s()); });
        !valid) {
        return pass(valid.error());
    }
    v1::Origin origin;
    origin.set_uuid(make_uuid());
    *origin.mutable_source() = request.source();
    if (request.source().device().empty()) {
        origin.mutable_source()->mutable_portal()->set_address(
            model::canonical_address(request.source().portal().address()));
    } else {
        origin.set_node(request.volume().node().empty() ? context.node : request.volume().node());
    }
    Intent intent;
    intent.what = "import " + model::describe(origin);
    if (auto designed = design_import(context, request, origin, intent); !designed) {
        return pass(designed.error(), intent.what);
    }
    const v1::Volume volume = std::get<v1::Volume>(intent.edits.front());
    intent.owners = {volume.uuid()};
    intent.undo = [uuid = volume.uuid()](const model::Cluster& cluster) {
        return undo_create(cluster, uuid);
    };
    intent.is_awaited = true;
    intent.finish = show_served(volume);
    return intent;
}

}  // namespace dnvme::daemon
